package soak

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

func (r *round) kill(_ context.Context, s *testenv.Server) error { s.Kill(); return nil }

func (r *round) stop(ctx context.Context, s *testenv.Server) error { return shutDown(ctx, s) }

func (r *round) crash(ctx context.Context, s *testenv.Server) error {
	s.Kill()
	return s.Start(ctx)
}

func (r *round) freeze(_ context.Context, s *testenv.Server) error { return s.Freeze() }

func (r *round) isolate(_ context.Context, s *testenv.Server) error {
	var watchers, outside []string
	for _, w := range r.stage.Watchers {
		watchers = append(watchers, w.Host)
	}
	for _, other := range r.stage.Chain.Servers {
		if !r.listed(other.Name) {
			outside = append(outside, other.Name)
		}
	}
	return r.stage.Chain.Isolate(s.Name, watchers, outside...)
}

func (r *round) cutLink(_ context.Context, s *testenv.Server) error {
	return r.stage.Chain.Cut(s.Name, r.inSeat(master).Name)
}

// floodClients is more than the servers' max_connections.
const floodClients = 230

func (r *round) flood(ctx context.Context, s *testenv.Server) error {
	if err := r.isolate(ctx, s); err != nil {
		return err
	}
	var all sync.WaitGroup
	target := r.inSeat(master).Name
	for range floodClients {
		all.Go(func() { _ = r.load.insert(ctx, "flood", target, hasty) }) // the error is recorded
	}
	all.Wait()
	return nil
}

func (r *round) killLeader(ctx context.Context, _ *testenv.Server) error {
	for _, w := range r.stage.Watchers {
		if !w.Running() {
			return errors.New("the watchers would lose their majority")
		}
	}
	leader := r.stage.Leader(ctx)
	if leader == nil {
		return errors.New("no watcher leads")
	}
	leader.Kill()
	return nil
}

// Transactions that a rewind has to take back, or to leave to a clone. # stands for a unique number.
const (
	savepointSQL = "BEGIN; " + noteSQL + "; SAVEPOINT a; " + noteSQL + "; ROLLBACK TO a; COMMIT"
	ddlSQL       = "CREATE TABLE shop.made_# (id INT PRIMARY KEY)"
	xaSQL        = "XA START '#'; " + noteSQL + "; XA END '#'; XA PREPARE '#'; XA COMMIT '#'"
	noteSQL      = "INSERT INTO shop.notes VALUES (UUID())"
)

func killDuring(statements string) func(*round, context.Context, *testenv.Server) error {
	return func(r *round, ctx context.Context, s *testenv.Server) error {
		unique := strconv.FormatInt(time.Now().UnixMilli(), 10)
		return r.killWhileWaiting(ctx, s, func(ctx context.Context) error {
			return session(ctx, r.load.pools[s.Name], strings.ReplaceAll(statements, "#", unique))
		})
	}
}

// killWhileWaiting kills the master while what commit sends waits for its acknowledgement.
func (r *round) killWhileWaiting(ctx context.Context, s *testenv.Server, commit func(context.Context) error) error {
	// The first commit that waits keeps later ones out of the binary log.
	defer r.load.hold()()
	if err := errors.Join(testenv.Pause(ctx, writeEvery), r.isolate(ctx, s)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 700*time.Millisecond)
	defer cancel()
	r.notef("the client got: %v", commit(ctx))
	s.Kill()
	return nil
}
