package verify

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// A file of mysqldump switches the binary log off if it was made with GTIDs. Its load at the master leaves no trace in the GTIDs, but the
// tables that it makes are newer there than at the replicas. Only those are compared, so the cost does not grow with the data.

// Activity counts, since a server's start, the statements of which a dump consists.
type Activity struct {
	// Now is the server's time.
	Now time.Time
	// Creates counts CREATE TABLE, and Locks LOCK TABLES. Refusals counts error 3546, at which the load of the chain's own dump stops
	// unless it is forced.
	Creates, Locks, Refusals uint64
}

const (
	// loadsEvery is the pause between two looks at a master's Activity.
	loadsEvery = 10 * time.Second
	// firstLookBack is how old a table may be at the first look, and lookOverlap how far a later one reaches before the last.
	firstLookBack, lookOverlap = 10 * time.Minute, 5 * time.Second
	// loadTimeout is how long the replicas may take to catch up, and then how long tables are compared.
	loadTimeout = 12 * time.Second
)

var errOnlyRecent = errors.New("only the tables that had just been made or loaded were compared")

// watchLoads looks for loads past the binary log at each product's master, until ctx ends.
func (s *Service) watchLoads(ctx context.Context) {
	var watched sync.Map
	var all sync.WaitGroup
	defer all.Wait()
	for retry.Sleep(ctx, loadsEvery) {
		for name, p := range s.Watcher.State().Products {
			if _, is := watched.LoadOrStore(name, true); !is {
				all.Go(func() {
					defer watched.Delete(name)
					s.watchMaster(ctx, name, p.Chain.Epoch)
				})
			}
		}
	}
}

// watchMaster is watchLoads for the master of one epoch.
func (s *Service) watchMaster(ctx context.Context, product string, epoch uint64) {
	var checked Activity
	for ; ctx.Err() == nil; retry.Sleep(ctx, loadsEvery) {
		p := s.Watcher.State().Products[product]
		if checkComparable(p, nil) != nil || p.Chain.Epoch != epoch || p.Chain.Mode != topology.Auto {
			return
		}
		if now, err := s.checkLoads(ctx, p.Chain, checked); err == nil {
			checked = now
		} else {
			s.Logger.Debug("new tables were not compared", "product", product, "error", err)
		}
	}
}

// checkLoads records a difference if the master has made or loaded tables past its binary log since an earlier call, whose result is
// before. That is zero for the first call.
func (s *Service) checkLoads(ctx context.Context, chain topology.Chain, before Activity) (Activity, error) {
	seated, _ := chain.At(topology.Master)
	master := s.Open(seated)
	defer master.Close()
	now, err := master.Activity(ctx)
	l := load{since: before.Now.Add(-lookOverlap), dumped: now.Locks > before.Locks || now.Refusals > before.Refusals,
		forced: now.Locks > before.Locks && now.Refusals > before.Refusals}
	if before.Now.IsZero() {
		l = load{since: now.Now.Add(-firstLookBack), dumped: now.Refusals > 0, forced: now.Locks > 0 && now.Refusals > 0}
	}
	ctx, r := s.newRun(ctx, chain, Request{Actor: "failoverd", Timeout: loadTimeout})
	defer r.stop(nil)
	l.rows = l.forced || l.dumped && r.earlier().Difference(chain) != nil // the load that was noticed may go on
	if err != nil || now.Creates == before.Creates && !l.rows {
		return now, err
	}
	if l.tables, err = master.Recent(ctx, l.since, l.rows); err != nil || len(l.tables) == 0 {
		return now, err
	}
	r.blamesMaster = true
	v := r.compare(ctx, s.Open, func(ctx context.Context) error {
		err = r.compareLoad(ctx, l)
		return errOnlyRecent
	})
	found := v.Difference(chain)
	if found == nil {
		return now, cmp.Or(err, context.Cause(ctx))
	}
	known := r.earlier()
	if known != nil && known.Stopped == "" && known.Began.After(v.Began) {
		return now, nil // all was compared meanwhile
	}
	if was, is := known.Difference(chain), v.Keeping(known).Difference(chain); was != nil && was.Where == is.Where {
		return now, nil // a long load makes few entries in the history
	}
	s.Logger.Warn("the master has data that is in no binary log", "product", chain.Product, "summary", v.Summary())
	return now, r.record(ctx, v)
}

// load is what may have been loaded at the master.
type load struct {
	since  time.Time
	tables map[Name]Listing
	// dumped is true if statements of a dump ran. forced is true if one went on after its first error. rows is true if tables that were
	// only written count too.
	dumped, forced, rows bool
}

// compareLoad compares those of the load's tables that are older at a replica. It fails if no replica has caught up.
func (c *Comparison) compareLoad(ctx context.Context, l load) error {
	if err := c.checkServers(ctx); err != nil {
		return err
	}
	olderAt, failure := map[Name][]*Replica{}, errors.New("no replica has caught up")
	// A write to a loaded row stops every applier, so none can catch up.
	allStopped := l.forced && !slices.ContainsFunc(c.Replicas, func(r *Replica) bool { return r.failed == nil })
	for _, r := range c.Replicas {
		if r.failed != nil && (!allStopped || !r.applierFailed) {
			continue
		}
		theirs, err := r.server.Recent(ctx, l.since, l.rows && !allStopped)
		if err != nil {
			continue
		}
		failure = nil
		for name, ours := range l.tables {
			made := ours.Created >= l.since.Format(time.DateTime)
			if its, has := theirs[name]; made && its.Created < ours.Created || !has && !allStopped {
				olderAt[name] = append(olderAt[name], r)
			}
		}
	}
	names := sortedNames(olderAt)
	if l.forced { // the application may have written to them too
		names = append(names, slices.DeleteFunc(sortedNames(l.tables), func(name Name) bool { return olderAt[name] != nil })...)
	}
	limited, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	for _, name := range names {
		_, err := c.compareTable(limited, name)
		c.updateProgress(func(p *Progress) { p.Tables++ })
		for _, r := range olderAt[name] {
			// A table that is large, or still locked by the load, is judged by its age. OPTIMIZE LOCAL TABLE makes one newer too.
			if l.dumped && !errors.Is(err, errAltered) && (err != nil || !r.isFullyCompared(name)) {
				r.findings[name] = []journal.TableFinding{{Table: name.String(), Kind: journal.RowsDiffer,
					Detail: "the master has loaded it without the binary log"}}
			}
		}
	}
	return failure
}
