package server

import (
	"context"
	"regexp"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
)

var settingName = regexp.MustCompile(`^[a-z_ ]{1,64}$`)

// pollGuard answers the long poll of a guard. The URL query carries the free disk space, root's login, and the next start.
func (h *handler) pollGuard(ctx context.Context, c *call, ask api.GuardRequest) (any, error) {
	query := c.request.URL.Query()
	ask.Disks, ask.RootDenied = api.ParseDisks(query), query.Get("root") == "denied"
	ask.StartLoses = slices.DeleteFunc(query["loses"], func(name string) bool { return !settingName.MatchString(name) })
	return h.Control.PollGuard(ctx, c.caller(), ask)
}
