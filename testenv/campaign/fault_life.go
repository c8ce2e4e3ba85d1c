package campaign

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
)

// lifeFaults are what a chain meets in years of service: chores, settings, and one trouble on top of another.
func lifeFaults() []Fault {
	busy := []Workload{Writes}
	return []Fault{
		{Name: "stop-master-cut-off", What: "the master is cut off from its replicas and stopped cleanly while commits wait",
			Essential: true, Promotions: one, Awaits: true, Hold: 2 * time.Second,
			Needs: Needs{Links: true}, Workloads: busy, Begin: stopCutOff},
		{Name: "flush-on-replicas", What: "logs and privileges are flushed on all replicas at once", Promotions: none, Hold: 10 * time.Second,
			Workloads: busy, Begin: flushReplicas},
		// What takes an hour in life is over in seconds: the ackers have changed by then.
		{Name: "second-host-lost", What: "the candidate's host goes silent, and 20 s later the master's", Promotions: one, Awaits: true,
			Hold: 2 * time.Second, Workloads: busy,
			Begin: func(ctx context.Context, s *Scene) error {
				if err := s.candidate().Freeze(); err != nil {
					return err
				}
				if err := testenv.Pause(ctx, 20*time.Second); err != nil {
					return err
				}
				return s.master().Freeze()
			}},
		{Name: "pause-and-rack", What: "the product is paused for a rack's move, and the candidate goes down with the rack",
			Essential: true, Promotions: none, Hold: 5 * time.Second, Workloads: busy, Begin: moveRack},
		{Name: "autocommit-off", What: "autocommit is off on every server, then the master is killed", Promotions: one, Awaits: true,
			Hold: 2 * time.Second, Workloads: busy, Begin: withoutAutocommit},
		{Name: "backup-lock-candidate", What: "a backup holds FLUSH TABLES WITH READ LOCK on the candidate, and the master is killed",
			Promotions: one, Awaits: true, Hold: 2 * time.Second,
			Workloads: busy, Begin: lockForBackup},
	}
}

func (s *Scene) replicas() (out []*testenv.Server) {
	for _, server := range s.Chain.Servers {
		if server != s.master() {
			out = append(out, server)
		}
	}
	return out
}

func stopCutOff(ctx context.Context, s *Scene) error {
	master := s.master()
	for _, replica := range s.replicas() {
		if err := s.Chain.Cut(master.Name, replica.Name); err != nil {
			return err
		}
	}
	if err := testenv.Pause(ctx, 2*time.Second); err != nil {
		return err
	}
	return master.Stop(ctx)
}

func flushReplicas(ctx context.Context, s *Scene) error {
	var failed error
	for _, replica := range s.replicas() {
		for _, what := range []string{"SLOW LOGS", "ERROR LOGS", "PRIVILEGES"} {
			failed = errors.Join(failed, replica.Exec(ctx, "FLUSH "+what))
		}
	}
	return errors.Join(failed, s.awaitCommits(ctx, 5*time.Second))
}

func moveRack(ctx context.Context, s *Scene) error {
	if _, err := s.Client.Pause(ctx, s.Product, api.PauseRequest{Reason: "rack move", For: "10m"}); err != nil {
		return err
	}
	s.afterwards(func(ctx context.Context) error {
		_, err := s.Client.Resume(ctx, s.Product)
		return err
	})
	s.kill(s.candidate())
	s.killing.Wait()
	return s.awaitCommits(ctx, 10*time.Second)
}

// withoutAutocommit ends everybody's sessions, for only new ones take the global value.
func withoutAutocommit(ctx context.Context, s *Scene) error {
	for _, server := range s.Chain.Servers {
		s.afterwards(func(ctx context.Context) error {
			return errors.Join(server.Exec(ctx, "SET GLOBAL autocommit = ON"), server.Exec(ctx, "SET GLOBAL init_connect = ''"))
		})
		// Applications set what they rely on; init_connect does it for those of the load.
		if err := errors.Join(server.Exec(ctx, "SET GLOBAL init_connect = 'SET autocommit = ON'"),
			server.Exec(ctx, "SET GLOBAL autocommit = OFF")); err != nil {
			return err
		}
		for _, account := range []testenv.Account{testenv.Accounts.Probe, testenv.Accounts.Control} {
			if err := server.KillSessions(ctx, account.User); err != nil {
				return err
			}
		}
	}
	if err := testenv.Pause(ctx, 3*time.Second); err != nil {
		return err
	}
	s.kill(s.master())
	return nil
}

func lockForBackup(ctx context.Context, s *Scene) error {
	backup, err := s.candidate().DB().Conn(ctx)
	if err != nil {
		return err
	}
	if _, err := backup.ExecContext(ctx, "FLUSH TABLES WITH READ LOCK"); err != nil {
		return errors.Join(err, backup.Close())
	}
	s.afterwards(func(ctx context.Context) error {
		_, _ = backup.ExecContext(ctx, "UNLOCK TABLES") // the session may have been ended
		_ = backup.Close()
		return nil
	})
	if err := testenv.Pause(ctx, time.Second); err != nil {
		return err
	}
	s.kill(s.master())
	return nil
}

// awaitCommits notes as broken when the master commits nothing for longer than that.
func (s *Scene) awaitCommits(ctx context.Context, timeout time.Duration) error {
	began := time.Now()
	before, err := s.master().Executed(ctx)
	if err != nil {
		return err
	}
	if err := testenv.Poll(ctx, timeout, func(ctx context.Context) error {
		now, err := s.master().Executed(ctx)
		if err == nil && now == before {
			err = errors.New("nothing was committed")
		}
		return err
	}); err != nil {
		s.breakf("no write while the fault lasted: %v", err)
	}
	s.notef("the next commit came after %s", time.Since(began).Round(time.Millisecond))
	return nil
}
