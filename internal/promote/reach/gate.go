package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// donorTimeout is how long a clone donor gets to execute what its clone must hold. Under load even the best replica is always a little
// behind.
const donorTimeout = 5 * time.Second

// prepareRecipient probes all servers again before a clone. If that may begin, it gives the recipient the settings that CLONE demands.
func prepareRecipient(ctx context.Context, s stepContext, recipient Server) error {
	order := topology.Replacement{Chain: s.chain, Target: s.step.Server, Source: s.step.Source, Facts: probeAll(ctx, s),
		Saved: s.chain.Errants().Expendable(), Ordered: s.plan.Rule == topology.RuleOperator}
	if s.chain.Standby() {
		order.Peer = s.AskPeer(ctx, s.chain)
	}
	if s.plan.Loss != nil {
		order.Agreed, order.Lost, order.OwnKept = true, s.plan.Loss.Known, s.plan.Loss.Own
	}
	if err := checkReplaceable(ctx, s, order); err != nil {
		return err
	}
	if all := order.CloneAssignments(); len(all) > 0 {
		return recipient.Assign(ctx, all)
	}
	return nil
}

// checkReplaceable is the last check before a server's data is replaced. It updates order.Facts, and returns an error if anything
// would be lost that no operator accepted, whether a rule or an operator asked for the rebuild.
func checkReplaceable(ctx context.Context, s stepContext, order topology.Replacement) error {
	if theirs, answers := order.Facts[s.step.Source]; answers && !theirs.Executed.Contains(order.Needed()) {
		_, source, err := s.lookup(s.step.Source)
		if err != nil {
			return err
		}
		if err := source.WaitExecuted(ctx, order.Needed(), donorTimeout); err != nil && !errors.Is(err, topology.ErrNotYet) {
			return err
		}
		if order.Facts[s.step.Source], err = source.Status(ctx); err != nil {
			return err
		}
	}
	if err := refreshSurveyed(ctx, s, order.Facts); err != nil {
		return err
	}
	// A silent server delayed the others: what the target got meanwhile is on no other server.
	_, target, err := s.lookup(s.step.Server)
	if err != nil {
		return err
	}
	theirs, err := target.Status(ctx)
	if err != nil {
		return err
	}
	theirs.ForeignTables, theirs.Variables = order.Facts[s.step.Server].ForeignTables, order.Facts[s.step.Server].Variables
	order.Facts[s.step.Server] = theirs
	against := order.Objections()
	if len(against) == 0 {
		return nil
	}
	err = fmt.Errorf("the data of %s is not replaced: %s", s.step.Server, topology.JoinObjections(against))
	if !slices.ContainsFunc(against, func(o topology.Objection) bool { return o.Store || o.Own }) {
		return err
	}
	if !slices.ContainsFunc(against, func(o topology.Objection) bool { return !o.Ask }) {
		anyway := promote.Request{Verb: promote.VerbRebuild, Product: s.chain.Product, Server: s.step.Server, AcceptLoss: true}
		err = fmt.Errorf("%w. To go on anyway: %q", err, anyway.Command())
	}
	return fmt.Errorf("%w%w", err, ErrNeedsOperator) // the tables stay as they are
}

// refreshSurveyed rereads each server's non-InnoDB tables, which a clone would leave empty, and its variables. It updates looks, the
// probes by server name. A probe caches both for minutes.
func refreshSurveyed(ctx context.Context, s stepContext, looks map[string]topology.Facts) error {
	for _, info := range s.chain.Servers {
		facts, answers := looks[info.Name]
		if !answers {
			continue
		}
		tables, err := s.Server(info).ForeignTables(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", info.Name, err)
		}
		if facts.Variables, err = s.Server(info).Variables(ctx); err != nil {
			return fmt.Errorf("%s: %w", info.Name, err)
		}
		facts.ForeignTables = tables
		looks[info.Name] = facts
	}
	return nil
}

// ErrNeedsOperator marks an error that only an operator can resolve, so that a retry is useless. It has no text of its own.
var ErrNeedsOperator = errors.New("")

// checkMasterData returns an error unless the master holds all that it had committed. It runs before a master is made writable again or
// compared with other servers: after a power cut the master may have come back with a new disk.
func checkMasterData(ctx context.Context, s stepContext, master string, facts topology.Facts) error {
	info, _ := s.chain.Server(master)
	looks := map[string]topology.Facts{info.Name: facts}
	if renewed := info.UUID != "" && facts.UUID != info.UUID; renewed && facts.Executed.OfServer(info.UUID).Empty() {
		looks = probeAll(ctx, s)
		for _, other := range s.chain.Servers {
			if _, answers := looks[other.Name]; !answers && other.Standing == topology.In {
				return fmt.Errorf("%s has a new data directory, and %s cannot be asked what it held: %w", info.Name, other.Name, topology.ErrNotYet)
			}
		}
	}
	if missing := s.chain.MasterMustHold(looks).Minus(facts.Executed); !missing.Empty() {
		return fmt.Errorf("%s lacks %s that it had committed: %s", info.Name, topology.Transactions(missing.Count()), missing)
	}
	return nil
}

// probeAll returns the facts of those servers of the chain that answer.
func probeAll(ctx context.Context, s stepContext) map[string]topology.Facts {
	var mu sync.Mutex
	out := map[string]topology.Facts{}
	s.Each(ctx, s.chain.Servers, func(ctx context.Context, info topology.Server) error {
		facts, err := s.Server(info).Status(ctx)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			out[info.Name] = facts
		}
		return err
	})
	return out
}
