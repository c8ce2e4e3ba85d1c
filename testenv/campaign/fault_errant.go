package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// errantFaults lose the master while the only server that could follow it has an errant UPDATE of rows that clients have changed since.
func errantFaults() []Fault {
	const (
		stray   = "root updates hot rows at the candidate, which is not rebuilt, then the master is killed; "
		waiting = "with MyISAM and the slave in maintenance, the master is killed while an UPDATE waits, and returns; the next is killed; "
	)
	faults := []Fault{
		{Name: "stray-update", What: stray + "it returns", Promotions: none, Begin: loseMasterAfter(strayUpdate, false)},
		{Name: "stray-update-consent", What: stray + "a person consents", Promotions: one, Begin: loseMasterAfter(strayUpdate, true)},
		{Name: "waiting-update", What: waiting + "it returns", Promotions: one, Needs: Needs{Links: true},
			Begin: loseMasterAfter(waitingUpdate, false)},
		{Name: "waiting-update-consent", What: waiting + "a person consents", Promotions: Promotions{2, 2}, Needs: Needs{Links: true},
			Begin: loseMasterAfter(waitingUpdate, true)},
	}
	for i := range faults {
		faults[i].Workloads, faults[i].Rebuilds, faults[i].Timeout = []Workload{Writes}, true, 5*time.Minute
	}
	return faults
}

// loseMasterAfter kills the master once diverge has left an errant UPDATE at a server. The watchers must say beforehand that no failover
// is possible, and then wait.
func loseMasterAfter(diverge func(context.Context, *Scene) (*testenv.Server, error), consent bool) func(context.Context, *Scene) error {
	return func(ctx context.Context, s *Scene) error {
		errant, err := diverge(ctx, s)
		if err != nil {
			return err
		}
		if err := s.Await(ctx, errant.Name+" in quarantine", func(p api.Product) bool {
			return slices.ContainsFunc(p.Servers, func(server api.Server) bool {
				return server.Name == errant.Name && server.Standing == topology.Quarantined
			})
		}); err != nil {
			return err
		}
		if err := errors.Join(testenv.Pause(ctx, 5*time.Second), s.awaitTransfers(ctx)); err != nil { // longer than the hold-down
			return err
		}
		before, err := s.Status(ctx)
		if err != nil {
			return err
		}
		if before.NoFailover == "" {
			s.breakf("a failover is called possible, and only %s with its errant UPDATE could follow", errant.Name)
		}
		master := s.Master(ctx)
		if master == nil {
			return errors.New("no master is known")
		}
		master.Kill()
		if err := testenv.Pause(ctx, 10*time.Second); err != nil {
			return err
		}
		if err := testenv.Poll(ctx, 10*time.Second, func(ctx context.Context) error {
			p, err := s.Status(ctx)
			if err == nil && (p.Epoch != before.Epoch || p.Verdict.Rule != topology.RuleMasterDeadNoTarget) {
				err = fmt.Errorf("epoch %d, %s: %s", p.Epoch, p.Verdict.Rule, p.Verdict.Why)
			}
			return err
		}); err != nil {
			s.breakf("the watchers do not wait for %s or for consent %v", master.Name, err)
			return nil
		}
		if !consent {
			return nil
		}
		s.load.bank.Consent()
		if _, err := s.Client.Failover(ctx, s.Product, api.FailoverRequest{Reason: "fault campaign", AcceptDataLoss: true}); err != nil {
			return err
		}
		return s.awaitTransfers(ctx)
	}
}

// awaitTransfers returns when the accounts that are hot now have gone cold.
func (s *Scene) awaitTransfers(ctx context.Context) error {
	cold := s.load.bank.Cooling()
	return testenv.Poll(ctx, promoting, func(context.Context) error {
		if !cold() {
			return errors.New("no transfers are acknowledged")
		}
		return nil
	})
}

func strayUpdate(ctx context.Context, s *Scene) (*testenv.Server, error) {
	s.afterwards(func(ctx context.Context) error { return s.setRebuild(ctx, "auto") })
	if err := s.setRebuild(ctx, "ask"); err != nil {
		return nil, err
	}
	candidate := s.candidate()
	return candidate, s.load.bank.Stray(func(statement string) error {
		return errors.Join(candidate.Exec(ctx, "SET GLOBAL super_read_only = OFF"), candidate.Exec(ctx, statement),
			candidate.Exec(ctx, "SET GLOBAL super_read_only = ON"))
	})
}

// waitingUpdate has a MyISAM table keep the old master from being rewound, and from being cloned unasked.
func waitingUpdate(ctx context.Context, s *Scene) (*testenv.Server, error) {
	old := s.master()
	s.afterwards(func(ctx context.Context) error {
		return testenv.Poll(ctx, promoting, func(ctx context.Context) error {
			if master := s.Master(ctx); master != nil {
				return master.Exec(ctx, "DROP TABLE IF EXISTS shop.legacy")
			}
			return errors.New("no master is known")
		})
	})
	if err := errors.Join(old.Exec(ctx, "CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE = MyISAM"),
		old.Exec(ctx, "INSERT INTO shop.legacy VALUES (1)")); err != nil {
		return nil, err
	}
	slave := s.seats[topology.Slave]
	s.afterwards(func(ctx context.Context) error {
		return s.maintenance(ctx, api.MaintenanceRequest{Server: slave, End: true})
	})
	if err := s.maintenance(ctx, api.MaintenanceRequest{Server: slave, Reason: "fault campaign"}); err != nil {
		return nil, err
	}
	s.load.idle.Store(true) // the first commit that waits keeps later ones out of the binary log
	if err := errors.Join(testenv.Pause(ctx, 5*time.Second), s.Chain.Isolate(old.Name, nil)); err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, 700*time.Millisecond)
	defer cancel()
	s.notef("the client got: %v", s.load.bank.Transfer(waiting, s.load.zombie, ledger.Write{Client: "waiting", Server: old.Name}))
	old.Kill()
	s.load.idle.Store(false)
	if err := errors.Join(s.awaitPromotion(ctx, promoting), s.Chain.HealAll()); err != nil {
		return nil, err
	}
	return old, old.Start(ctx)
}

// maintenance asks again while another plan is open.
func (s *Scene) maintenance(ctx context.Context, request api.MaintenanceRequest) error {
	return testenv.Poll(ctx, promoting, func(ctx context.Context) error {
		_, err := s.Client.Maintenance(ctx, s.Product, request)
		return err
	})
}

// rebuildNext is the operator who has each quarantined or doubted server rebuilt, and says which one is left. A comparison by failoverd
// would hide that it had failed to doubt a server.
func (s *Scene) rebuildNext(ctx context.Context, p api.Product) (left error) {
	for _, server := range p.Servers {
		if server.Seat == topology.Master || server.Standing != topology.Quarantined && server.Doubt == nil {
			continue
		}
		if p.Open != nil {
			return fmt.Errorf("%s is not rebuilt yet, and a plan of kind %s is open", server.Name, p.Open.Plan.Kind)
		}
		// The loss is the MyISAM table that a quarantined server still has.
		_, err := s.Client.Rebuild(ctx, s.Product, api.RebuildRequest{Server: server.Name, Reason: "fault campaign", AcceptDataLoss: true})
		if err == nil {
			return fmt.Errorf("%s is being rebuilt", server.Name)
		}
		left = errors.Join(left, fmt.Errorf("%s is not rebuilt: %w", server.Name, err))
	}
	return left
}
