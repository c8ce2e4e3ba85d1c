package journal

import (
	"slices"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/topology"
)

// UnprovedObjects names the objects with which the application may get other answers at the replica, although they do not bar it.
func (r ComparedReplica) UnprovedObjects() string {
	var names []string
	for _, f := range r.Findings {
		if f.Matters {
			names = append(names, f.Table)
		}
	}
	return printable.List(names, 3)
}

// recordUnproved gives the server what a comparison of the part has found there. part is nil for everything. A comparison that has not
// reached the objects takes nothing back.
func (r ComparedReplica) recordUnproved(server *topology.Server, part *Part) {
	failed := slices.ContainsFunc(r.Findings, func(f TableFinding) bool { return f.Object && f.Kind == NotCompared })
	covered := part == nil || part.Objects
	compared := covered && r.Result != "" && r.Why == "" && !failed
	if names := r.UnprovedObjects(); names != "" || compared {
		server.Unproved = names
	}
}
