package backup

import (
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// hostSetUp is about how long "init --from-backup" takes besides the restore: it starts a watcher, and restarts MySQL.
const hostSetUp = 20 * time.Second

// RecoveryTime returns how long it would take to bring the product back on a host like this one, or nil if nothing can be restored. The
// last drill counts if it took the path that a restore would take now. If the work has changed much since, it only scales the estimate.
func (h Holdings) RecoveryTime(drill *wire.DrillNote, processors int) *wire.RecoveryTime {
	var logical, base, drilled snapshot.Manifest
	for _, s := range h.snapshots {
		if drill != nil && drill.Passed && s.ID == drill.Snapshot {
			drilled = s.Manifest
		}
		switch {
		case h.Reach(s.Manifest).IsZero():
		case s.Physical:
			base = s.Manifest
		default:
			if logical = s.Manifest; len(s.Drifted) > 0 {
				base = snapshot.Manifest{}
			}
		}
	}
	if logical.ID == "" {
		return nil
	}
	takes, r := restore.Estimate(logical, 0, processors), wire.RecoveryTime{}
	if since := logical.GTIDs.Minus(base.GTIDs).Count(); base.ID != "" && (since == 0 || !h.Reach(base).Before(logical.Point)) {
		if physical := restore.Estimate(base, since, processors); physical < takes {
			takes, r.Physical = physical, true
		}
	}
	if drilled.ID != "" && drilled.Physical == r.Physical {
		growth := float64(takes) / float64(restore.Estimate(drilled, drill.Replayed, processors))
		if r.Measured = growth > 0.8 && growth < 1.25; r.Measured {
			growth = 1
		}
		takes = time.Duration(growth*float64(drill.RestoreMs)) * time.Millisecond
	}
	r.Ms = (takes + hostSetUp).Round(time.Second).Milliseconds()
	return &r
}
