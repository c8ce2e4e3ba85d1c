package reach

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// ErrErrant says that a server holds transactions that its chain does not, so it must not become a replica.
var ErrErrant = errors.New("errant transactions")

// How long steps wait within one try; a step that needs longer is tried again.
const (
	drainTimeout = 10 * time.Second
	// handoverTimeout limits the part of a switchover in which no client can write.
	handoverTimeout = 3 * time.Second
	catchUpTimeout  = 30 * time.Second
	// nonAckerTimeout limits a fetch from a surviving replica that may hold more than was acknowledged. If the fetch fails, that replica
	// will be rebuilt.
	nonAckerTimeout = time.Second
)

// stepContext is the input of a step's handler: the step, its plan, the chain as the journal has it now, and access to the servers.
type stepContext struct {
	World
	chain topology.Chain
	plan  promote.Plan
	step  promote.Step
	note  *promote.Note // the step's result, which the handler fills in
}

// noteHighWater records in the step's result the GTIDs that the next master is proved to hold.
func (s stepContext) noteHighWater(set gtidset.Set) {
	if s.plan.Kind.Promotes() && s.chain.InForce().Durability == topology.SemiSync {
		s.note.HighWater = set
	}
}

// GoalHandler pairs a step's goal with the function that reaches it. The function returns a message for the history, which may be empty.
type GoalHandler struct {
	Goal  promote.Goal
	reach func(context.Context, stepContext) (string, error)
}

// Goals maps each goal to its handler. A handler checks whether the goal holds before it acts, so another leader may repeat any step.
var Goals []GoalHandler

// init fills Goals.
func init() { // not a literal, because reach functions refer to the table's users
	Goals = []GoalHandler{
		{promote.Revoked, revokeAckers},
		{promote.Drained, drainRelayLog},
		{promote.Fed, feedTarget},
		{promote.Armed, armAcker},
		{promote.Disarmed, disarmAcker},
		{promote.Closed, handOverWrites},
		{promote.CaughtUp, catchUp},
		{promote.Writable, makeWritable},
		{promote.Published, publishChain},
		{promote.Detached, detachFromSource},
		{promote.Following, makeReplica},
		{promote.Fenced, fenceServer},
		{promote.Ackers, journalOnly},
		{promote.Standing, journalOnly},
		{promote.Seats, journalOnly},
		{promote.Released, releaseCommits},
		{promote.Received, awaitReceived},
		{promote.Confirmed, confirmAcks},
		{promote.Acks, applyAckCount},
		{promote.Saved, saveErrant},
		{promote.Cloned, cloneFromDonor},
		{promote.NotHeldElsewhere, checkNotHeldElsewhere},
		{promote.Burned, burnGTIDs},
		{promote.Harmless, classifyErrant},
		{promote.Awake, wakeEvents},
		{promote.Applying, resumeApplier},
		{promote.Reconnected, reconnectReceiver},
		{promote.Relaxed, relaxSyncs},
		{promote.Durable, restoreSyncs},
		{promote.Alike, copySettings},
		{promote.Killed, killServer},
		{promote.Freed, unblockLogins},
		{promote.SemiSyncReset, resetSemiSync},
		{promote.Delayed, applyDelay},
		{promote.Dismissed, killDumpThreads},
		{promote.Skipped, skipUnlogged},
		{promote.FeedRunning, attachFeed},
		{promote.FeedStopped, stopFeed},
		{promote.FeedEnded, endFeed},
		{promote.PeerCaughtUp, awaitPeerCaughtUp},
		{promote.HandedOver, handOverSite},
		{promote.BatonCommitted, commitBaton},
		{promote.PeerOpened, awaitPeerOpened},
		{promote.PeerDrained, drainPeer},
		{promote.TakenOver, takeOverSite},
		{promote.SiteFenced, journalOnly},
		{promote.Unlinked, unlinkReplica},
		{promote.OpenForTests, openForTests},
		{promote.SurplusRead, readSurplus},
		{promote.PeerClonable, checkPeerClonable},
		{promote.PeerCloned, clonePeer},
		{promote.Rejoined, rejoinPeer},
	}
}

// Step executes one step of a plan, and returns a record of what it found or did. It may be called again after any error.
func Step(ctx context.Context, w World, chain topology.Chain, plan promote.Plan, step promote.Step) (promote.Note, error) {
	note := promote.Note{Step: step.String()}
	for _, g := range Goals {
		if g.Goal == step.Goal {
			var err error
			note.Text, err = g.reach(ctx, stepContext{World: w, chain: chain, plan: plan, step: step, note: &note})
			if err != nil {
				return promote.Note{}, fmt.Errorf("%s: %w", step, whileCloneRestarts(chain, plan, step, err))
			}
			return note, nil
		}
	}
	return promote.Note{}, fmt.Errorf("step %q is not known to this version of failoverd: upgrade this watcher", step.Goal)
}

// lookup returns the inventory entry of the named server, and the interface that controls it.
func (s stepContext) lookup(name string) (topology.Server, Server, error) {
	info, ok := s.chain.Server(name)
	if !ok {
		return info, nil, fmt.Errorf("server %q is not in the inventory of %s", name, s.chain.Product)
	}
	return info, s.Server(info), nil
}

// stepServer returns the interface that controls the step's server.
func (s stepContext) stepServer() (Server, error) {
	_, server, err := s.lookup(s.step.Server)
	return server, err
}

// probe returns the step's server and its present facts.
func (s stepContext) probe(ctx context.Context) (Server, topology.Facts, error) {
	server, err := s.stepServer()
	if err != nil {
		return nil, topology.Facts{}, err
	}
	facts, err := server.Status(ctx)
	return server, facts, err
}

// probeSource returns the step's server, and the present facts of the step's source.
func (s stepContext) probeSource(ctx context.Context) (Server, topology.Facts, error) {
	server, err := s.stepServer()
	if err != nil {
		return nil, topology.Facts{}, err
	}
	_, source, err := s.lookup(s.step.Source)
	if err != nil {
		return nil, topology.Facts{}, err
	}
	facts, err := source.Status(ctx)
	return server, facts, err
}

// fitness checks one server against the requirements, with facts that were just read.
func (s stepContext) fitness(name string, facts topology.Facts) *topology.Fitness {
	return s.chain.Fitness(map[string]topology.Facts{name: facts})
}

// journalOnly is the handler of steps that change only the journal. It does nothing.
func journalOnly(context.Context, stepContext) (string, error) { return "", nil }
