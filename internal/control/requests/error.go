package requests

import (
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// AsError converts any error to an *api.Error with the matching code. An error of an unknown kind gets the code api.Refused.
func AsError(err error) *api.Error {
	var wire *api.Error
	var refusal promote.Refusal
	err = cause.Plain(err)
	switch {
	case errors.As(err, &wire):
		return wire
	case errors.As(err, &refusal):
		return RefusedError(refusal.Reasons)
	case errors.Is(err, api.ErrUnknownOutcome):
		return &api.Error{Code: api.UnknownOutcome, Message: err.Error(), Help: api.HelpUnknown}
	case errors.Is(err, api.ErrNoQuorum), errors.Is(err, api.ErrNotLeader):
		return &api.Error{Code: api.NoQuorum, Message: err.Error(), Help: api.HelpNoQuorum}
	case errors.Is(err, journal.ErrStale):
		return &api.Error{Code: api.Stale, Message: err.Error(), Help: api.HelpStale}
	case errors.Is(err, api.ErrNotFound):
		return &api.Error{Code: api.NotFound, Message: err.Error()}
	}
	return &api.Error{Code: api.Refused, Message: err.Error()}
}

// InternalError gives err the API code Internal. It returns an *api.Error, ErrNotFound, ErrNoQuorum or ErrNotLeader unchanged.
func InternalError(err error) error {
	if errors.Is(err, api.ErrNotFound) || errors.Is(err, api.ErrNoQuorum) || errors.Is(err, api.ErrNotLeader) {
		return err
	}
	if _, is := errors.AsType[*api.Error](err); is {
		return err
	}
	return &api.Error{Code: api.Internal, Message: cause.Plain(err).Error()}
}

// NoProductError returns the NotFound error for an unknown product. The error's help text lists the known products.
func NoProductError(name string, known []string) error {
	has := "there are none yet: \"failoverd apply -f products.yaml\" adds them"
	if len(known) > 0 {
		has = "there is " + strings.Join(known, ", ")
	}
	return &api.Error{Code: api.NotFound, Message: fmt.Sprintf("there is no product %q", name), Help: has}
}

// RefusedError returns the error for a request that was refused before anything changed.
func RefusedError(reasons []string) *api.Error {
	return &api.Error{Code: api.Refused, Message: "refused, nothing was changed", Reasons: reasons}
}

// NoServerError returns the NotFound error for an unknown server name. Its help text lists the chain's servers.
func NoServerError(chain topology.Chain, name string) error {
	var names []string
	for _, member := range chain.Servers {
		names = append(names, member.Name)
	}
	return api.Errorf(api.NotFound, "%s has no server %q", chain.Product, name).WithHelp("there is %s", strings.Join(names, ", "))
}
