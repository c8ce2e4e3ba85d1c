package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
)

// lossFaults take from a server what only others still have.
func lossFaults() []Fault {
	busy := []Workload{Writes}
	return []Fault{
		{Name: "disk-lost-master-opens", What: "relay logs are synced; all servers lose their power, and the master's data directory is made " +
			"anew and boots open", Promotions: one, Awaits: true,
			Hold: 2 * time.Second, Timeout: 3 * time.Minute, Workloads: busy, Begin: withSyncedRelayLogs(loseDisk)},
		{Name: "applier-failed", What: "the candidate's applier stops with an error that lasts, then the master is killed",
			Promotions: one, Awaits: true,
			Hold: 2 * time.Second, Workloads: busy, Begin: failApplier},
	}
}

// withSyncedRelayLogs is for faults whose failover needs an acker that has restarted.
func withSyncedRelayLogs(begin func(context.Context, *Scene) error) func(context.Context, *Scene) error {
	return func(ctx context.Context, s *Scene) error {
		for _, server := range s.Chain.Servers {
			s.afterwards(func(ctx context.Context) error {
				if server.Ended() {
					return nil // the next faults are right with either setting
				}
				return server.Exec(ctx, "SET PERSIST sync_relay_log = DEFAULT")
			})
			if err := server.Exec(ctx, "SET PERSIST sync_relay_log = 1"); err != nil {
				return err
			}
		}
		if err := s.Await(ctx, "replicas that sync", func(p api.Product) bool {
			return !slices.ContainsFunc(p.Servers, func(server api.Server) bool { return server.Seat != testenv.Master && server.Unsynced })
		}); err != nil {
			return err
		}
		return begin(ctx, s)
	}
}

// loseDisk is a power cut after which the master's disk is another. Its replicas go on from what they had and
// copy what a script makes in the new data directory.
func loseDisk(ctx context.Context, s *Scene) error {
	master := s.master()
	for _, server := range s.Chain.Servers {
		s.kill(server)
	}
	s.killing.Wait()
	var all errgroup.Group
	all.Go(func() error {
		return errors.Join(master.RenewOpen(ctx), master.Exec(ctx, "CREATE TABLE IF NOT EXISTS shop.made_by_script (id INT PRIMARY KEY)"))
	})
	for _, replica := range s.replicas() {
		all.Go(func() error { return replica.Start(ctx) })
	}
	return all.Wait()
}

// failApplier renames the accounts of the bank at the candidate alone, so that the next transfer finds none there.
func failApplier(ctx context.Context, s *Scene) error {
	candidate := s.candidate()
	s.afterwards(func(ctx context.Context) error {
		return testenv.Poll(ctx, 30*time.Second, func(ctx context.Context) error {
			return s.renumber(ctx, candidate, "-id WHERE id < 0")
		})
	})
	if err := s.renumber(ctx, candidate, "-id"); err != nil {
		return err
	}
	if err := testenv.Poll(ctx, 10*time.Second, func(ctx context.Context) error {
		var failed int
		err := candidate.DB().QueryRowContext(ctx,
			"SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER <> 0").Scan(&failed)
		if err == nil && failed == 0 {
			err = errors.New("the candidate's applier goes on")
		}
		return err
	}); err != nil {
		return err
	}
	if err := testenv.Pause(ctx, time.Duration(s.Rand.IntN(10))*time.Second); err != nil { // it is started again meanwhile
		return err
	}
	s.kill(s.master())
	return nil
}

// renumber changes the accounts at one server while its applier stands still, so that the others do not get the change.
// A server that was copied again meanwhile has the right ones.
func (s *Scene) renumber(ctx context.Context, server *testenv.Server, to string) error {
	conn, err := server.DB().Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer func() { _, _ = conn.ExecContext(context.WithoutCancel(ctx), "SET sql_log_bin = ON") }() // others get this session
	var closed, replica bool
	if err := conn.QueryRowContext(ctx,
		"SELECT @@super_read_only, EXISTS (SELECT * FROM performance_schema.replication_connection_configuration)").
		Scan(&closed, &replica); err != nil {
		return err
	}
	statements := []string{"SET sql_log_bin = OFF", "UPDATE " + s.load.bank.Table + " SET id = " + to}
	if closed {
		statements = append(append([]string{"SET GLOBAL super_read_only = OFF"}, statements...), "SET GLOBAL super_read_only = ON")
	}
	if replica {
		statements = append(append([]string{"STOP REPLICA SQL_THREAD"}, statements...), "START REPLICA SQL_THREAD")
	}
	for _, statement := range statements {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %s: %w", server.Name, statement, err)
		}
	}
	return nil
}
