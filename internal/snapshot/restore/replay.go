package restore

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// addMissing tells the replay which views and foreign keys of the schema the load has not made, according to its notes.
func addMissing(r *binlog.Replay, schema snapshot.Schema, notes []snapshot.Note) {
	keys := map[string][]string{}
	for _, n := range notes {
		keys[n.Of] = append(keys[n.Of], n.Key)
	}
	for _, o := range slices.Concat(schema.Objects, schema.Unread) {
		if o.Kind == "view" && keys[o.Subject()] != nil {
			r.MissingViews = append(r.MissingViews, snapshot.TableID{Database: o.Database, Name: o.Name})
		}
	}
	for _, o := range slices.Concat(schema.Objects, schema.Unread) {
		if o.Defect != "" && o.Create != "" && keys[o.Subject()] != nil {
			r.Broken = append(r.Broken, o)
		}
	}
	for _, n := range notes {
		if n.Extra != "" {
			r.OwnAccounts = append(r.OwnAccounts, n.Extra)
		}
	}
	r.MissingKeys, r.Tables = map[snapshot.TableID][]string{}, schema.Tables
	for _, t := range schema.Tables {
		if names := keys[kindTable+" "+t.ID().String()]; names != nil {
			r.MissingKeys[t.ID()] = names
		}
	}
}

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
