package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// makeReplica makes the server read-only and has it replicate from the step's source. It fails if the server has executed anything that the
// master lacks. It returns a history message.
func makeReplica(ctx context.Context, s stepContext) (string, error) {
	source, _, err := s.lookup(s.step.Source)
	if err != nil {
		return "", err
	}
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if s.step.Server == s.chain.Master() {
		return "", fmt.Errorf("%s is the master of epoch %d", s.step.Server, s.chain.Epoch)
	}
	if facts.Clone != nil && facts.Clone.Emptied {
		// What it has received since says nothing of what it lacks.
		return "", fmt.Errorf("%s lost its data to a clone that was not completed: %w", s.step.Server, ErrErrant)
	}
	if facts, err = withoutFeed(ctx, server, facts); err != nil {
		return "", err
	}
	if facts.Source.Waiting > 0 { // the flag shows while its closing still waits for them: clients would hear OK
		if _, err := fenceServer(ctx, s); err != nil {
			return "", err
		}
		if facts, err = server.Status(ctx); err != nil {
			return "", err
		}
	}
	if !facts.SuperReadOnly {
		if err := server.SetSuperReadOnly(ctx, true); err != nil {
			return "", err
		}
	}
	if facts.Source.Enabled { // else its own applier would wait for acknowledgements
		if err := server.SetSourceSemiSync(ctx, 0); err != nil {
			return "", err
		}
	}
	var discarded string
	if facts.RelayLogLost() { // its receiver may not start either, and commits may wait for it
		if discarded, err = discardTornRelayLog(ctx, s, server); err != nil {
			return "", err
		}
		if facts, err = server.Status(ctx); err != nil {
			return "", err
		}
	}
	if facts.Link != nil && discarded == "" && !s.startsApplier(facts) && !s.needsReceiver() {
		// A person may start it at any time. It must not acknowledge for a former master then.
		if facts.ReplicaSemiSync && facts.Link.SourceAddr != source.Addr() && s.plan.Kind.Promotes() {
			if err := server.SetReplicaSemiSync(ctx, false); err != nil {
				return "", err
			}
		}
		return "its applier is stopped: it is left as it is", nil
	}
	if delay := s.dueDelay(facts); delay > 0 { // else its applier would start with what it has to hold back
		if err := server.SetDelay(ctx, delay); err != nil {
			return "", err
		}
		if facts, err = server.Status(ctx); err != nil {
			return "", err
		}
	}
	note, err := relink(ctx, s, server, facts, source)
	note = cmp.Or(discarded, note)
	if err == nil && facts.Link == nil { // a new link has no delay
		err = keepDelay(ctx, s, server)
	}
	if s.plan.Kind == promote.Failover { // the old source is lost, and must not be heard again
		return note, err
	}
	return note, resumeReceiver(ctx, server, facts, err)
}

// relink checks a read-only server for errant transactions, and points it at the source. note is a history message.
func relink(ctx context.Context, s stepContext, server Server, facts topology.Facts, source topology.Server) (note string, err error) {
	here := facts.Link != nil && facts.Link.SourceAddr == source.Addr() && facts.Link.AutoPosition
	if facts.Link != nil && !here {
		if note, err = endLink(ctx, s, server, facts); err != nil {
			return "", err
		}
	}
	if err := checkNoErrant(ctx, s, server); err != nil {
		return "", err
	}
	if facts.Offline {
		if err := server.SetOffline(ctx, false); err != nil {
			return "", err
		}
	}
	mayAck := s.fitness(s.step.Server, facts).ShouldOfferAcks(s.step.Server, source.Name)
	if here {
		if facts.Link.UntriedTLS && !s.plan.Kind.Promotes() {
			untried := "it had not tried TLS"
			if facts.Link.TLS.On {
				untried = "it had not tried to verify its source"
			}
			facts.Link.Drift = cmp.Or(facts.Link.Drift, untried)
		}
		if err := repairLink(ctx, s, server, facts, mayAck); err != nil || !facts.Link.Drifted() {
			return "", err
		}
		return "corrected: " + facts.Link.Drift, awaitConnected(ctx, s, server)
	}
	if facts.ReplicaSemiSync != mayAck {
		if err := server.SetReplicaSemiSync(ctx, mayAck); err != nil {
			return "", err
		}
	}
	return note, server.Follow(ctx, source, s.chain.TLSFor(s.step.Server))
}

// repairLink corrects a replication link that already has the right source. mayAck says whether semi-sync should be on at the replica.
func repairLink(ctx context.Context, s stepContext, server Server, facts topology.Facts, mayAck bool) error {
	if facts.Link.SQL != topology.On && s.startsApplier(facts) {
		if err := server.StartApplier(ctx); err != nil {
			return err
		}
	}
	stopped := facts.Link.IO == topology.Off
	if (facts.Link.HeartbeatTooLong() || facts.Link.Drifted()) && !stopped {
		if err := server.StopReceiver(ctx); err != nil {
			return err
		}
		stopped = true
	}
	if facts.ReplicaSemiSync != mayAck || facts.Link.SemiSyncInactive || facts.Link.SemiSyncLingers {
		return setReplicaSemiSync(ctx, server, facts, mayAck)
	}
	if stopped {
		return server.StartReceiver(ctx)
	}
	return nil
}

// checkNoErrant returns an error if the server or its new source has transactions that the master lacks. The master is probed after the
// server. In a failover the target stands in for the dead master.
func checkNoErrant(ctx context.Context, s stepContext, server Server) error {
	facts, err := server.Status(ctx)
	if err != nil {
		return err
	}
	judge := s.referenceServer()
	truth, err := s.referenceFacts(ctx)
	if err != nil {
		return err
	}
	info, _, err := s.lookup(s.step.Server)
	if err != nil {
		return err
	}
	owed := s.chain.MasterMustHold(map[string]topology.Facts{judge: truth, info.Name: facts})
	if missing := owed.Minus(truth.Executed); !missing.Empty() && s.plan.Kind != promote.Failover { // there the next master was fed
		return fmt.Errorf("master %s lacks %s that it had committed: it proves nothing of %s", judge,
			topology.Transactions(missing.Count()), s.step.Server)
	}
	if errant := s.chain.Errants().At(info, facts, truth); !errant.Empty() {
		return fmt.Errorf("%s holds %s that master %s never had: %s: %w", s.step.Server,
			topology.Transactions(errant.Count()), judge, errant, ErrErrant)
	}
	if s.step.Source == "" || s.step.Source == judge {
		return nil
	}
	// What its source holds beyond the chain's, it would hold a moment later.
	info, source, err := s.lookup(s.step.Source)
	if err != nil {
		return err
	}
	if facts, err = source.Status(ctx); err != nil {
		return err
	}
	if u := s.fitness(info.Name, facts).Untrusted(info.Name); u != nil {
		return errors.New(u.Refusal(info.Name, topology.AsSource))
	}
	theirs := s.chain.Errants().At(info, facts, truth)
	if theirs.Empty() {
		return nil
	}
	return fmt.Errorf("%s does not follow %s, which holds %s that master %s never had: %s", s.step.Server, info.Name,
		topology.Transactions(theirs.Count()), judge, theirs)
}

// referenceServer returns the server whose GTID set defines the chain's: the master, or in a failover the target, which has fetched all
// missing transactions before it is used as the reference.
func (s stepContext) referenceServer() string {
	if s.plan.Kind == promote.Failover {
		return s.plan.Target
	}
	return s.chain.Master()
}

// referenceFacts probes the server whose GTID set defines the chain's: the master, or a failover's target.
func (s stepContext) referenceFacts(ctx context.Context) (topology.Facts, error) {
	_, master, err := s.lookup(s.referenceServer())
	if err != nil {
		return topology.Facts{}, err
	}
	truth, err := master.Status(ctx)
	if err != nil {
		return truth, fmt.Errorf("asking master %s for proof: %w", s.referenceServer(), err)
	}
	return truth, nil
}

// fenceServer stops a server from taking writes, in the order that was measured to give no false acknowledgement: disconnect the clients,
// release the waiting commits, set read-only. Offline mode then ends, so that the server can rejoin. It returns a history message.
func fenceServer(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	if facts.SuperReadOnly && !facts.Source.Enabled && !facts.Offline {
		return "was closed", nil
	}
	for _, do := range []func() error{
		func() error { return server.SetOffline(ctx, true) },
		func() error { return server.SetSourceSemiSync(ctx, 0) },
		func() error { return server.SetSuperReadOnly(ctx, true) },
		func() error { return server.SetOffline(ctx, false) },
	} {
		if err := do(); err != nil {
			return "", err
		}
	}
	return "", nil
}
