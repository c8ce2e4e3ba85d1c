package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// run is a running Comparison, together with the state that detects changes of the replication topology (chain) meanwhile.
type run struct {
	Comparison
	watcher Watcher        // the failoverd node that runs the comparison
	chain   topology.Chain // as it was at the start
	request Request
	began   time.Time
	stop    context.CancelCauseFunc
	ended   chan struct{} // closed when the service has forgotten the run
	seen    observations  // reasons to distrust each server's result
	// blamesMaster is true if only tables that the master has just made are compared. No replica is doubted for them.
	blamesMaster bool
	// raised has the doubts that this run has raised before its end, by server.
	raised map[string]topology.Suspicion
	// seenMu guards seen while the run is watched.
	seenMu sync.Mutex
}

const (
	// watchEvery is how often a running comparison checks for changes of its servers, such as a failover.
	watchEvery = 100 * time.Millisecond
	// watcherTimeout limits a probe of the servers, and the commit of the result.
	watcherTimeout = 10 * time.Second
)

// status returns the start time, requester and progress of this running data comparison.
func (r *run) status() *Running {
	return &Running{Began: r.began, Actor: r.request.Actor, Only: r.Only, Progress: r.Progress()}
}

// compare opens the servers, runs work while it watches for topology changes, and returns the result.
func (r *run) compare(ctx context.Context, open func(topology.Server) Server, work func(context.Context) error) journal.Verification {
	r.seen = observations{}
	if r.resumed != nil {
		for name, data := range r.resumed.Data {
			r.seen[name] = observation{data: data}
		}
	}
	r.observe(ctx, true)
	for _, s := range r.chain.Servers {
		server := open(s)
		defer server.Close()
		if s.Seat == topology.Master {
			r.Master = server
			continue
		}
		replica := NewReplica(s.Name, server)
		replica.failed, replica.applierFailed = r.seen[s.Name].void, r.seen[s.Name].applierFailed
		replica.void = func() error { return r.voidOf(s.Name) }
		replica.wasMaster = r.chain.Last != nil && r.chain.Last.Unproved && r.chain.Last.From == s.Name
		if r.resumed != nil {
			replica.resume(r.resumed)
		}
		r.Replicas = append(r.Replicas, replica)
	}
	watching, unwatch := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for saved := time.Now(); retry.Sleep(watching, watchEvery); {
			r.seenMu.Lock()
			if r.observe(ctx, false); time.Since(saved) >= checkpointEvery && ctx.Err() == nil {
				saved = time.Now()
				r.checkpoint(ctx)
			}
			r.seenMu.Unlock()
		}
	})
	err := work(ctx)
	unwatch()
	wg.Wait()
	r.observe(ctx, ctx.Err() == nil)
	return r.result(cmp.Or(context.Cause(ctx), err))
}

// voidOf returns why everything read from a server is invalid, or nil.
func (r *run) voidOf(server string) error {
	r.seenMu.Lock()
	defer r.seenMu.Unlock()
	return r.seen[server].void
}

// observe records the servers' state, and stops the run if the master changes. If look is true, the servers are probed afresh first.
func (r *run) observe(ctx context.Context, look bool) {
	p := r.watcher.State().Products[r.chain.Product]
	err := checkComparable(p, r.Only)
	if err == nil && p.Chain.Epoch != r.chain.Epoch {
		err = fmt.Errorf("%s became the master", p.Chain.Master())
	}
	if err == nil {
		ctx, cancel := context.WithTimeout(ctx, watcherTimeout)
		defer cancel()
		var c topology.Case
		if c, err = r.watcher.Case(ctx, r.chain.Product, look); err == nil {
			r.seen.add(r.chain, c)
		}
	}
	master := r.seen[r.chain.Master()]
	if master.void = cmp.Or(master.void, err); master.void != nil {
		r.seen[r.chain.Master()] = master
		r.stop(master.void)
	}
}

// result builds the record of the comparison for failoverd's history. stopped is why it ended early, or nil.
func (r *run) result(stopped error) journal.Verification {
	progress := r.Progress()
	v := journal.Verification{Epoch: r.chain.Epoch, Master: r.chain.Master(), Began: r.began, Ended: time.Now().UTC(),
		Tables: progress.Tables, Rows: progress.Rows, Only: r.Only}
	if stopped != nil {
		v.Stopped = stopped.Error()
	}
	for _, replica := range r.Replicas {
		seen := r.seen[replica.name]
		// A replica that follows a new master is ahead of the old one, whatever is locked there.
		if void := cmp.Or(r.seen[v.Master].void, seen.void); void != nil {
			replica.failed, replica.findings, replica.objects = void, nil, nil
		}
	}
	for _, replica := range r.Replicas {
		seen := r.seen[replica.name]
		result := replica.Result(cmp.Or(stopped, seen.whyIncomplete()))
		result.Away = seen.away && result.Why != ""
		// Replicas that missed rows through one filter are alike too, and they are the ones that are wrong.
		s, _ := r.chain.Server(replica.name)
		switch {
		case result.Result != journal.DataDiffers:
		case s.Doubt == nil && seen.skips == nil && (r.blamesMaster || replica.sharesDifferences(r.Replicas)):
			result.Result = journal.DataDiffersAlike
		case r.blamesMaster:
			result.Result, result.Findings = journal.DataUnknown, nil
		}
		v.Replicas = append(v.Replicas, result)
	}
	return v
}

// earlier returns the latest comparison in the journal, or nil.
func (r *run) earlier() *journal.Verification {
	if p := r.watcher.State().Products[r.chain.Product]; p != nil {
		return p.Verification
	}
	return nil
}

// record commits the result to the journal, failoverd's replicated log, even for a cancelled run.
func (r *run) record(ctx context.Context, v journal.Verification) error {
	if errors.Is(context.Cause(ctx), ErrNotLeading) {
		return ErrNotLeading
	}
	verified := &journal.SetVerification{Product: r.chain.Product, Verification: v, Doubts: map[string]topology.Suspicion{}}
	for _, s := range r.chain.Servers {
		if s.Doubt != nil && (r.resumed == nil || s.Doubt.Since.Before(r.began)) {
			verified.Doubts[s.Name] = *s.Doubt
		}
	}
	maps.Copy(verified.Doubts, r.raised)
	command := journal.Command{At: v.Ended, Actor: r.request.Actor, Via: r.request.Via}
	if v.Only != nil {
		verified.Asked, command.Amended = true, verified
	} else {
		earlier := r.earlier()
		if v.Stopped == "" {
			earlier = withoutDoubted(earlier, verified.Doubts)
		}
		verified.Verification = *v.Keeping(earlier)
		command.Verified = verified
	}
	return propose(ctx, r.watcher, command)
}

// withoutDoubted returns a comparison without the doubted replicas. Their doubt bars them, so they need keep no outdated finding.
func withoutDoubted(v *journal.Verification, doubts map[string]topology.Suspicion) *journal.Verification {
	if v == nil {
		return nil
	}
	rest := *v
	rest.Replicas = slices.DeleteFunc(slices.Clone(v.Replicas), func(r journal.ComparedReplica) bool {
		_, doubted := doubts[r.Server]
		return doubted
	})
	return &rest
}

// propose commits a command, even after ctx has ended.
func propose(ctx context.Context, w Watcher, c journal.Command) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), watcherTimeout)
	defer cancel()
	_, err := withRetries(ctx, watcherTimeout, func() (uint64, error) { return w.Propose(ctx, c) })
	return err
}
