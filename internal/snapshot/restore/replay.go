package restore

import (
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// newReplay returns the request to replay the binary log h on snapshot m, which has that schema. progress may be nil.
func newReplay(m snapshot.Manifest, schema snapshot.Schema, h *binlog.History, progress func(Progress)) binlog.Replay {
	r := binlog.Replay{From: m.GTIDs, History: h, Settings: schema.Settings, LeftOut: schema.LeftOut}
	if progress == nil {
		return r
	}
	total := h.GTIDs.Count() // also while only a part of it is played
	var began time.Time
	var before int64 // executed by an earlier attempt
	r.Progress = func(now binlog.ReplayProgress) {
		if began.IsZero() {
			began, before = time.Now(), now.Done
		}
		p := Progress{Phase: PhaseReplay, Replayed: now.Done, Transactions: total, Waiting: now.Waiting}
		if now.Done > before {
			p.Left = time.Duration(float64(time.Since(began)) * float64(total-now.Done) / float64(now.Done-before))
		}
		progress(p)
	}
	return r
}
