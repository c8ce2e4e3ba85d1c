package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// hostSetUp is about how long "init --from-backup" takes besides the restore: it starts a watcher, and restarts MySQL.
const hostSetUp = 20 * time.Second

// Recovery has the estimates of a restore to the end of the stored log, by either method. Each is nil if that method does not get there.
type Recovery struct {
	Logical, Physical *restore.Estimate
	// BasePays is true if a new base would at least halve the time. BaseTook is how long the last one took to take.
	BasePays bool
	BaseTook time.Duration
}

// starts returns the snapshot and the base between which a restore chooses. Each has no ID if there is none.
func (h Holdings) starts() (logical, base snapshot.Manifest) {
	for _, s := range slices.Backward(h.snapshots) {
		switch {
		case !h.isRestorable(s.Manifest):
		case s.Physical && base.ID == "":
			base = s.Manifest
		case s.Logical() && logical.ID == "":
			logical = s.Manifest
		}
		if logical.ID != "" && (base.ID != "" || len(s.Drifted) > 0 && h.isRestorable(s.Manifest)) { // an earlier base lacks those rows
			break
		}
	}
	return logical, base
}

// Recovery returns how long a restore would take now.
func (h Holdings) Recovery(speed restore.Speed) (r Recovery) {
	logical, base := h.starts()
	if logical.ID == "" {
		return r
	}
	effort := func(start snapshot.Manifest) restore.Effort {
		end, _ := h.reach(start)
		e := restore.Effort{Start: start, Transactions: end.Minus(start.GTIDs).Count()}
		var marks binlog.Marks
		for _, store := range slices.Sorted(maps.Keys(h.logs)) { // the one that has got furthest
			if own := h.logs[store].Marks; len(own) > 0 && (marks == nil || !marks[len(marks)-1].GTIDs.Contains(own[len(own)-1].GTIDs)) {
				marks = own
			}
		}
		if e.Transactions > 0 {
			e.Log, e.Checked = marks.Since(start.GTIDs), restore.CheckedBytes(start, h.snapshots)
		}
		return e
	}
	r.Logical = new(speed.Estimate(effort(logical)))
	fastest := r.Logical.Total()
	if end, _ := h.reach(base); base.ID != "" && end.Contains(logical.GTIDs) {
		e := effort(base)
		r.Physical = new(speed.Estimate(e))
		e.Checked = 0 // the next snapshot would bring the checks back
		fastest = min(fastest, speed.Estimate(e).Total())
	}
	for _, s := range h.snapshots { // also one that a gap in the log has made useless
		if s.Physical {
			r.BasePays, r.BaseTook = fastest > 2*speed.Estimate(restore.Effort{Start: s.Manifest}).Load, s.Finished.Sub(s.Started)
		}
	}
	return r
}

// Time returns how long it would take to bring the product back, or nil if nothing can be restored.
func (r Recovery) Time() *wire.RecoveryTime {
	chosen := r.Logical
	if chosen == nil {
		return nil
	} else if r.Physical != nil && r.Physical.Beats(*chosen) {
		chosen = r.Physical
	}
	return new(RecoveryTimeOf(*chosen, chosen == r.Physical))
}

// RecoveryTimeOf adds the setting up of the host to the time of a restore.
func RecoveryTimeOf(e restore.Estimate, physical bool) wire.RecoveryTime {
	return wire.RecoveryTime{Ms: (e.Total() + hostSetUp).Round(time.Second).Milliseconds(), Measured: e.Measured, Physical: physical}
}

// holdingsLocked returns what the stores hold now: the last survey, and the log that was shipped since.
func (s *Service) holdingsLocked() Holdings {
	h := s.survey.Holdings
	h.keyless = s.orders.Keyless
	for store, ship := range s.ships {
		if s.config.Ship {
			h = h.withShipped(store, ship.Shipped)
		}
	}
	return h
}

func (s *Service) recoveryLocked() Recovery { return s.holdingsLocked().Recovery(s.survey.Speed) }
