package verify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// checkpointEvery is the most work that a change of the leader costs a comparison.
const checkpointEvery = 30 * time.Second

// noteReached records that the rows of a table are compared up to a key, unless something was found that a checkpoint cannot hold.
func (c *Comparison) noteReached(name Name, after Key) {
	if !c.inOrder {
		return
	}
	at := &journal.VerifyCheckpoint{Database: name.Database, Table: name.Table}
	for _, v := range after {
		at.After = append(at.After, v.SQL)
	}
	for _, r := range c.Replicas {
		before := *r // the objects and the table's definition are compared again
		before.objects = nil
		if before.Result(nil).Result == journal.DataDiffers || r.skips && r.failed == nil {
			return
		}
		before.findings = maps.Clone(r.findings)
		delete(before.findings, name)
		at.Replicas = append(at.Replicas, before.Result(nil))
	}
	c.updateProgress(func(p *Progress) { at.Tables, at.Rows, c.reached = p.Tables, p.Rows, at })
}

// comparedBefore returns how much of a table an earlier leader has compared: all, or the rows up to a key. created is as in Listing.
func (c *Comparison) comparedBefore(name Name, created string) (all bool, upTo Key) {
	at := c.resumed
	if at == nil || created == "" || created >= at.Began.Format(time.DateTime) {
		return false, nil
	}
	order := compareNames(name, Name{at.Database, at.Table})
	if order == 0 {
		for _, literal := range at.After {
			upTo = append(upTo, Value{SQL: literal, Text: literal})
		}
	}
	return order < 0, upTo
}

// resume gives a replica what an earlier leader has found there.
func (r *Replica) resume(at *journal.VerifyCheckpoint) {
	i := slices.IndexFunc(at.Replicas, func(was journal.ComparedReplica) bool { return was.Server == r.name })
	switch {
	case i < 0:
		r.failed = errors.New("it was added during the comparison")
	case at.Replicas[i].Why != "":
		r.failed = errors.New(at.Replicas[i].Why)
	default:
		r.findings[Name{}] = at.Replicas[i].Findings
	}
}

// checkpoint commits how far the comparison has come, if it has come further.
func (r *run) checkpoint(ctx context.Context) {
	var at *journal.VerifyCheckpoint
	if r.updateProgress(func(*Progress) { at, r.reached = r.reached, nil }); at == nil {
		return
	}
	at.Product, at.Epoch, at.Began, at.Data = r.chain.Product, r.chain.Epoch, r.began, map[string]string{}
	at.Actor, at.Load, at.Timeout = r.request.Actor, r.request.Load, topology.Duration(r.request.Timeout)
	for name, seen := range r.seen {
		at.Data[name] = seen.data
	}
	for i, replica := range at.Replicas {
		if seen := r.seen[replica.Server]; cmp.Or(seen.void, seen.skips) != nil {
			at.Replicas[i].Why = cmp.Or(seen.void, seen.skips).Error()
		}
	}
	ctx, cancel := context.WithTimeout(ctx, watcherTimeout)
	defer cancel()
	_, _ = r.watcher.Propose(ctx, journal.Command{At: time.Now().UTC(), Actor: at.Actor, VerifyCheckpoint: at}) // the one before stays
}

// resumeAll continues the comparisons that an earlier leader has left. The caller holds s.mu.
func (s *Service) resumeAll(ctx context.Context) {
	for name, p := range s.Watcher.State().Products {
		if at := p.VerifyCheckpoint; at != nil && at.Epoch == p.Chain.Epoch && s.runs[name] == nil && checkComparable(p, nil) == nil {
			s.start(ctx, p.Chain, Request{Actor: at.Actor, Load: at.Load, Timeout: time.Duration(at.Timeout), resumes: at})
		}
	}
}
