package server

import (
	"cmp"
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// limitTexts enforces the length limits of package printable on a decoded request. Overlong text is refused if a person typed it, and
// truncated if a machine reported it. No control character stays in either.
func limitTexts(request any) error {
	var refusal error
	check := func(member string, err error) {
		if err != nil {
			refusal = cmp.Or(refusal, fmt.Errorf("%s: %w", member, err))
		}
	}
	printable.Rewrite(request, func(member, text string) string {
		switch member {
		case "reason":
			check(member, printable.CheckReason(text))
			if _, refusesLines := request.(*api.RevokeRequest); refusesLines {
				return text
			}
			return printable.Line(text)
		case "name", "id", "machine", "instance":
			if text != "" && hasTypedName(request) {
				check(member, printable.CheckName(text))
			}
			return printable.Name(text)
		case "why", "doneWhy", "error", "shipError", "failed", "failing", "unable", "refused", "waiting", "gap", "what", "outcome", "phase",
			"target", "targets":
			return printable.Reason(text)
		}
		return text
	})
	if refusal != nil {
		return api.BadRequestf("%v", refusal)
	}
	return nil
}

// hasTypedName reports whether the name or ID in this kind of request is typed by a person, and not reported by a machine.
func hasTypedName(request any) bool {
	switch request.(type) {
	case *api.LinkRequest, *api.RevokeRequest, *api.JoinRequest, *api.AddServerRequest, *api.EnrollRequest, *api.ReceiverRequest:
		return true
	}
	return false
}
