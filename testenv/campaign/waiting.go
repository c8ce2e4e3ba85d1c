package campaign

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// waitingCommits is how many inserts wait for their acknowledgement when a fault strikes servers with guards. A change of a
// table waits as well.
const waitingCommits = 8

// cutOff is longer than it takes to replace a frozen master.
const cutOff = 5 * time.Second

func changedTable(run int) string { return fmt.Sprintf("shop.changed_%d", run) }

// leaveWaiting cuts the master off from its replicas and has commits wait there: they are what it holds alone when it is
// lost. The cut ends when it certainly is.
func (r *run) leaveWaiting(ctx context.Context) error {
	master, table := r.scene.master(), changedTable(r.Run)
	if err := master.Exec(ctx, "CREATE TABLE "+table+" (id INT PRIMARY KEY) SELECT 1 AS id"); err != nil {
		return err
	}
	if err := testenv.Pause(ctx, time.Second/2); err != nil { // for the replicas to have it
		return err
	}
	replicas := r.scene.replicas()
	for _, replica := range replicas {
		if err := r.scene.Chain.Cut(master.Name, replica.Name); err != nil {
			return err
		}
	}
	time.AfterFunc(cutOff, func() {
		for _, replica := range replicas {
			_ = r.scene.Chain.Heal(master.Name, replica.Name) // the scene's repair does it again
		}
	})
	for range waitingCommits {
		r.load.busy.Go(func() {
			answered, cancel := context.WithTimeout(context.WithoutCancel(ctx), patient)
			defer cancel()
			_, _ = r.load.inserts.Send(answered, r.load.zombie, ledger.Write{Client: "waiting", Server: r.load.pinned}) // the error is recorded
		})
	}
	r.load.busy.Go(func() {
		answered, cancel := context.WithTimeout(context.WithoutCancel(ctx), patient)
		defer cancel()
		_, _ = r.load.zombie.ExecContext(answered, "ALTER TABLE "+table+" ADD more INT") // nobody hears what came of it
	})
	waiting := 0
	err := testenv.Poll(ctx, 3*time.Second, func(ctx context.Context) error {
		err := master.DB().QueryRowContext(ctx, `SELECT COUNT(*) FROM performance_schema.threads
			WHERE PROCESSLIST_STATE LIKE 'Waiting for semi-sync ACK%' OR PROCESSLIST_STATE = 'waiting for handler commit'`).Scan(&waiting)
		if err == nil && waiting <= waitingCommits {
			err = fmt.Errorf("only %d commits wait at %s", waiting, master.Name)
		}
		return err
	})
	r.scene.notef("%d commits waited at %s", waiting, master.Name)
	return err
}

// awaitReturn notes how long the old master takes from its latest start until it is in rotation again, as a replica or
// as the master that it still is.
func (r *run) awaitReturn(ctx context.Context) {
	old := r.scene.master()
	began := time.Now()
	_ = testenv.Poll(ctx, r.Fault.Timeout+2*time.Minute, func(ctx context.Context) error { // no return, no note
		started := old.StartedAt()
		if started.Before(began) || !old.Running() {
			return fmt.Errorf("%s has not started", old.Name)
		}
		p, err := r.scene.Status(ctx)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(p.Servers, func(s api.Server) bool { return s.Name == old.Name })
		if i < 0 || !back(p.Servers[i], time.Since(started)) {
			return fmt.Errorf("%s is not in rotation", old.Name)
		}
		ms := time.Since(started).Milliseconds()
		r.returned.Store(&ms)
		return nil
	})
}

// back says of a server that started a moment ago that it is used again.
func back(s api.Server, after time.Duration) bool {
	if s.Standing != topology.In || s.Facts == nil || time.Duration(s.Facts.AgeMs)*time.Millisecond > after {
		return false
	}
	if s.Seat == topology.Master {
		return !s.Facts.ReadOnly
	}
	link := s.Facts.Link
	return link != nil && link.IO == topology.On && link.SQL == topology.On
}
