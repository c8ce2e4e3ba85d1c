package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// revokeAckers stops the IO threads of the target and of so many ackers that the old master can never get enough acknowledgements again,
// whether it is dead, frozen or thawed (ARCHITECTURE.md, rule 3). It returns a history message.
func revokeAckers(ctx context.Context, s stepContext) (string, error) {
	stopped, left, err := revokeAll(ctx, s, s.answeringServers())
	if err == nil && stopped < s.step.Need && len(s.step.Silent) > 0 {
		more, still, failed := revokeAll(ctx, s, s.step.Silent)
		stopped, left, err = stopped+more, append(left, still...), failed
	}
	switch {
	case err != nil:
		return "", err
	case stopped < s.step.Need:
		return "", fmt.Errorf("%d of %d ackers are stopped, not reached: %s", stopped, s.step.Need, strings.Join(left, ", "))
	case len(left) > 0:
		return "not reached: " + strings.Join(left, ", "), nil
	}
	return "", nil
}

// revokeAll stops the IO threads of the named servers. stopped counts the ackers among them, and left lists the servers that did not
// answer. Only a failure at the step's own server is an error.
func revokeAll(ctx context.Context, s stepContext, names []string) (stopped int, left []string, err error) {
	var all []topology.Server
	for _, name := range names {
		info, _, err := s.lookup(name)
		if err != nil {
			return 0, nil, err
		}
		all = append(all, info)
	}
	failed := s.Each(ctx, all, func(ctx context.Context, info topology.Server) error { return revoke(ctx, s, s.Server(info)) })
	for _, info := range all {
		switch err := failed[info.Name]; {
		case err != nil:
			left = append(left, fmt.Sprintf("%s (%v)", info.Name, err))
		case slices.Contains(s.step.Ackers, info.Name):
			stopped++
		}
	}
	return stopped, left, failed[s.step.Server]
}

// answeringServers returns the names in the step's Server, Ackers and Others, each once, without those that did not answer when the plan
// was made (Silent).
func (s stepContext) answeringServers() []string {
	var out []string
	for _, name := range slices.Concat([]string{s.step.Server}, s.step.Ackers, s.step.Others) {
		if !slices.Contains(out, name) && !slices.Contains(s.step.Silent, name) {
			out = append(out, name)
		}
	}
	return out
}

// returnedServers returns the servers in rotation that the step does not name. They were away when the plan was made, and may be back with
// what the target lacks.
func (s stepContext) returnedServers() []string {
	var out []string
	for _, server := range s.chain.Servers {
		if server.Standing == topology.In && server.Name != s.plan.From && !slices.Contains(s.answeringServers(), server.Name) &&
			!slices.Contains(s.step.Silent, server.Name) {
			out = append(out, server.Name)
		}
	}
	return out
}

// revoke stops the server's IO thread. At a replica of the old master it also switches semi-sync off, because an operator may start the IO
// thread again at any time.
func revoke(ctx context.Context, s stepContext, server Server) error {
	facts, err := server.Status(ctx)
	if err != nil || facts.Link == nil {
		return err
	}
	if facts.Link.IO != topology.Off {
		if err := server.StopReceiver(ctx); err != nil {
			return err
		}
	}
	if old, known := s.chain.Server(s.plan.From); known && facts.ReplicaSemiSync && facts.Link.SourceAddr == old.Addr() {
		return server.SetReplicaSemiSync(ctx, false)
	}
	return nil
}

// drainRelayLog waits until the step's server has executed its whole relay log. It returns a history message.
func drainRelayLog(ctx context.Context, s stepContext) (string, error) {
	server, err := s.stepServer()
	if err != nil {
		return "", err
	}
	note, err := forceDrain(ctx, server, drainTimeout)
	if s.plan.Kind == promote.Rebuild && errors.Is(err, topology.ErrNotYet) && relayLogHasNothingToSave(ctx, s) {
		return joinNotes(note, "the master has the rest of its relay log"), nil
	}
	return note, dropSkippedRelayLog(ctx, s, server, err)
}

// drain waits until the server has executed its whole relay log, and returns a history message. It never stops the SQL thread: restarting
// replication may discard what was received.
func drain(ctx context.Context, server Server, timeout time.Duration) (string, error) {
	facts, err := server.Status(ctx)
	if err != nil || facts.Link == nil {
		return "", err
	}
	pending := facts.Link.Received.Minus(facts.Executed)
	if pending.Empty() {
		return "", nil
	}
	if facts.Source.Enabled && facts.SuperReadOnly { // it was to be the master, or was: its applier waits for acknowledgements
		if err := server.SetSourceSemiSync(ctx, 0); err != nil {
			return "", err
		}
	}
	if facts.Link.SQL != topology.On {
		if err := server.StartApplier(ctx); err != nil {
			return "", err
		}
	}
	if err := server.WaitExecuted(ctx, facts.Link.Received, timeout); err != nil {
		return "", fmt.Errorf("applying %s: %w", topology.Transactions(pending.Count()), err)
	}
	return "applied its relay log", nil // an earlier attempt of the step may have waited for most of it
}

// feedTarget makes the server that is being promoted fetch every acknowledged write from the other replicas. It fails unless that server
// ends up with all that s.step.Need of the stopped ackers hold, and with every GTID known to be committed. It also fetches from the other
// surviving replicas where it can. It returns a message for the history.
func feedTarget(ctx context.Context, s stepContext) (string, error) {
	info, target, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	var notes []string
	var short error // what is missing so far
	in, own := 0, slices.Contains(s.step.Ackers, s.step.Server)
	if own {
		in++
	}
	for _, names := range [][]string{s.answeringServers()[1:], s.step.Silent, s.returnedServers()} {
		got, said, err := feedAll(ctx, s, target, names)
		if err != nil {
			return "", err
		}
		in, notes = in+got, append(notes, said...)
		if in < s.step.Need {
			short = fmt.Errorf("%s has what %d of the ackers hold, %d are needed: %s", s.step.Server, in, s.step.Need, strings.Join(notes, ", "))
			continue
		}
		facts, err := finishFeed(ctx, target)
		if err != nil {
			return "", err
		}
		if err := s.checkPromotable(s.fitness(s.step.Server, facts)); err != nil {
			return "", err
		}
		if err := s.checkNoErrantRows(ctx, info, facts); err != nil {
			return "", err
		}
		if own && !info.Vouches(facts) { // these are the facts by which its relay log is executed
			in, own, notes = in-1, false, append(notes, info.Name+" "+info.Unvouched())
			if in < s.step.Need {
				short = fmt.Errorf("too few ackers vouch for what was acknowledged: %s", strings.Join(notes, ", "))
				continue
			}
		}
		missing := s.step.Floor.Minus(facts.Executed)
		if missing.Empty() {
			s.noteHighWater(facts.Executed)
			s.noteUnaccounted(info, facts)
			return strings.Join(notes, ", "), nil
		}
		short = fmt.Errorf("%s lacks %s below the high-water mark: %s", s.step.Server, topology.Transactions(missing.Count()), missing)
	}
	return "", short
}

// checkPromotable returns an error if a requirement bars the target from being master, unless the operator consented.
func (s stepContext) checkPromotable(f *topology.Fitness) error {
	if u := f.Barred(s.step.Server, topology.AsMaster); u != nil && !s.step.Lossy && !s.agreedTo(s.step.Server) {
		return errors.New(u.Refusal(s.step.Server, topology.AsMaster))
	}
	return nil
}

// feedAll makes the target fetch what it lacks from each named server. The result in counts the ackers among them whose relay log is known
// to be intact, and whose transactions the target now has. notes are history messages.
func feedAll(ctx context.Context, s stepContext, target Server, names []string) (in int, notes []string, err error) {
	seen := probeInParallel(ctx, s, append([]string{s.step.Server}, names...))
	fitness := s.chain.Fitness(seen.facts())
	if err := s.checkPromotable(fitness); err != nil {
		return 0, nil, err
	}
	for i, all := 0, len(names); i < len(names); i++ {
		name := names[i]
		note, vouches, err := feedFrom(ctx, s, target, name, len(names) > all, seen, fitness)
		switch {
		case (errors.Is(err, errApplierStuck) || errors.Is(err, errMissingRows) || errors.Is(err, ErrErrant)) && i < all:
			names = append(names, name) // others may have what it cannot give: it is asked again after them
			continue
		case ctx.Err() != nil:
			return in, notes, ctx.Err()
		case errors.Is(err, topology.ErrNotYet) && s.agreedTo(name), // the person was told that its writes are kept, however long that takes
			err != nil && s.step.Need == 0 && !s.step.Lossy && s.chain.IsAcker(name): // a plan of an older version: each acker counts
			return in, notes, fmt.Errorf("from %s: %w", name, err)
		case err != nil:
			notes = append(notes, fmt.Sprintf("not from %s: %v", name, err))
			continue // enough of the ackers decide; nothing acknowledged is at another alone
		case note != "":
			notes = append(notes, note)
		}
		switch info, _ := s.chain.Server(name); {
		case !slices.Contains(s.step.Ackers, name):
		case vouches:
			in++
		default:
			notes = append(notes, name+" "+info.Unvouched())
		}
	}
	return in, notes, nil
}

// errApplierStuck says that a surviving replica cannot apply the transactions that a failover's target lacks.
var errApplierStuck = errors.New("its applier stopped")

// errMissingRows says that a surviving replica has GTIDs without their rows. A failover's target that fetched them would count them as
// executed.
var errMissingRows = errors.New("it does not hold everything")

// feedFrom makes target fetch what it lacks from one surviving replica. vouches is true if that replica is sure to still have all that it
// acknowledged. only is true if the replica alone may have what another cannot apply; it then gets as much time as an acker. seen caches
// probes, and note is a history message.
func feedFrom(ctx context.Context, s stepContext, target Server, name string, only bool, seen probeResults,
	fitness *topology.Fitness) (note string,
	vouches bool, err error) {
	info, survivor, err := s.lookup(name)
	if err != nil {
		return "", false, err
	}
	theirs, err := seen.getOrProbe(ctx, name, survivor)
	delete(seen, name) // whoever is asked again may have more by then
	if err != nil {
		return "", false, err
	}
	if old, known := s.chain.Server(s.plan.From); known && slices.Contains(s.step.Ackers, name) && theirs.Link != nil &&
		theirs.Link.IO != topology.Off && theirs.Link.SourceAddr == old.Addr() {
		// It restarted since it was stopped; more may come after a probe.
		if err := survivor.StopReceiver(ctx); err != nil {
			return "", false, err
		}
		if theirs, err = survivor.Status(ctx); err != nil {
			return "", false, err
		}
	}
	note, err = copyFrom(ctx, s, target, info, theirs, only, seen, fitness)
	return note, info.Vouches(theirs), err
}

// copyFrom makes the target replicate from a surviving replica (info) until the target has executed all that the replica's probe (theirs)
// showed. only is true if that replica alone may have what another cannot apply, and so gets more time. seen caches probes. The string is a
// history message.
func copyFrom(ctx context.Context, s stepContext, target Server, info topology.Server, theirs topology.Facts, only bool,
	seen probeResults, fitness *topology.Fitness) (string, error) {
	name, survivor := info.Name, s.Server(info)
	if s.chain.Emptied(info, theirs) {
		return "", errors.New("it has a new data directory, and vouches for nothing")
	}
	ours, err := seen.getOrProbe(ctx, s.step.Server, target)
	if err != nil {
		return "", err
	}
	errant := s.errantOf(info, theirs.Drained()).Minus(ours.Executed)
	more := theirs.Held().Minus(ours.Executed).Minus(s.chain.Errants().TakenBack(theirs)).Minus(errant)
	if more.Empty() {
		return "", nil
	}
	clear(seen) // the servers change from here on, and it takes its time
	if u := cmp.Or(fitness.Untrusted(name), s.fitness(name, theirs).Untrusted(name)); u != nil && !s.agreedTo(name) {
		return "", fmt.Errorf("%w (%s)", errMissingRows, u)
	}
	if theirs.Link != nil && theirs.Link.SQLError != "" && !more.Minus(theirs.Executed).Empty() {
		if err := retryApplier(ctx, s, survivor); err != nil {
			return "", err
		}
	}
	timeout, draining := drainTimeout, forceDrain
	needed := !s.step.Floor.Minus(ours.Executed).Common(theirs.Held()).Empty() // of what the old master was seen to have
	if s.plan.Arms(name) && theirs.Link != nil && !theirs.Link.HoldsBack() {
		needed = true // left with more than the target, the next acker would be errant
	}
	if !slices.Contains(s.step.Ackers, name) && !only && !needed {
		if theirs.Link != nil && theirs.Link.Behind.Std() > 2*nonAckerTimeout {
			return "", fmt.Errorf("its applier is %s behind, and it has nothing that was acknowledged", theirs.Link.Behind.Std().Round(time.Second))
		}
		if theirs.Link != nil && theirs.Link.HoldsBack() {
			if more = more.Common(theirs.Executed); more.Empty() {
				return "", errors.New("its applier is delayed or stopped, and it has nothing that was acknowledged")
			}
		}
		timeout, draining = nonAckerTimeout, drain
	}
	if !theirs.Executed.Contains(more) {
		if _, err := draining(ctx, survivor, timeout); err != nil {
			return "", err
		}
	}
	if err := checkHarmless(ctx, survivor, name, errant); err != nil { // auto-position would bring them too, after newer writes
		return "", err
	}
	if ours.Source.Enabled && ours.SuperReadOnly { // it was the master a moment ago: its applier would wait for acknowledgements
		if err := target.SetSourceSemiSync(ctx, 0); err != nil {
			return "", err
		}
	}
	if ours.Link == nil || ours.Link.SourceAddr != info.Addr() || ours.Link.IO != topology.On {
		if err := target.Follow(ctx, info, s.chain.TLSFor(s.step.Server)); err != nil {
			return "", err
		}
	}
	if err := awaitFetched(ctx, target, more, timeout); err != nil {
		return "", err
	}
	if err := target.StopReceiver(ctx); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s fed from %s", topology.Transactions(more.Count()), name), nil
}

// awaitFetched waits until the target has executed the set. A wait shorter than drainTimeout is repeated while the target makes progress,
// as over a slow network: a replica left with transactions that the next master lacks is errant, and must be rebuilt.
func awaitFetched(ctx context.Context, target Server, set gtidset.Set, timeout time.Duration) error {
	for missing, left := set, drainTimeout; ; {
		err := forceExecuted(ctx, target, set, timeout) // a delay is kept when a server follows another
		if left -= timeout; !errors.Is(err, topology.ErrNotYet) || left <= 0 {
			return err
		}
		facts, unseen := target.Status(ctx)
		if unseen != nil || missing.Common(facts.Executed).Empty() {
			return err
		}
		missing = missing.Minus(facts.Executed)
	}
}

// probeResults holds the results of probing several servers at once, by server name.
type probeResults map[string]struct {
	facts topology.Facts
	err   error
}

// probeInParallel probes the named servers concurrently. In sequence, the probes would take most of the time of a failover whose target has
// nothing to fetch.
func probeInParallel(ctx context.Context, s stepContext, names []string) probeResults {
	var servers []topology.Server
	for _, name := range names {
		if info, known := s.chain.Server(name); known {
			servers = append(servers, info)
		}
	}
	var mu sync.Mutex
	out := probeResults{}
	s.Each(ctx, servers, func(ctx context.Context, info topology.Server) error {
		facts, err := s.Server(info).Status(ctx)
		mu.Lock()
		defer mu.Unlock()
		seen := out[info.Name]
		seen.facts, seen.err = facts, err
		out[info.Name] = seen
		return err
	})
	return out
}

// facts returns the facts of the servers that answered.
func (l probeResults) facts() map[string]topology.Facts {
	all := make(map[string]topology.Facts, len(l))
	for name, seen := range l {
		if seen.err == nil {
			all[name] = seen.facts
		}
	}
	return all
}

// getOrProbe returns the stored result for the server, or probes it if there is none.
func (l probeResults) getOrProbe(ctx context.Context, name string, server Server) (topology.Facts, error) {
	if seen, ok := l[name]; ok {
		return seen.facts, seen.err
	}
	return server.Status(ctx)
}

// finishFeed stops the target's IO thread, waits until its relay log is executed, and returns a new probe. It cleans up after an
// interrupted fetch from another replica.
func finishFeed(ctx context.Context, target Server) (topology.Facts, error) {
	facts, err := target.Status(ctx)
	if err != nil || facts.Link == nil {
		return facts, err
	}
	if facts.Link.IO != topology.Off {
		if err := target.StopReceiver(ctx); err != nil {
			return facts, err
		}
	}
	if _, err := forceDrain(ctx, target, drainTimeout); err != nil {
		return facts, err
	}
	return target.Status(ctx)
}

// awaitReceived waits until the server holds, executed or in its relay log, what its source has committed. It keeps waiting while more
// arrives: a former master must catch up on the second in which it changed its source. It gives up sooner if commits wait for the server
// too. It returns a history message.
func awaitReceived(ctx context.Context, s stepContext) (string, error) {
	server, truth, err := s.probeSource(ctx)
	if err != nil {
		return "", err
	}
	if s.step.Source == s.chain.Master() {
		if err := checkMasterData(ctx, s, s.step.Source, truth); err != nil {
			return "", err
		}
	}
	atMost := maxReceiveProbes
	if slices.ContainsFunc(s.plan.Steps, func(step promote.Step) bool {
		return step.Goal == promote.Acks &&
			step.Need > s.chain.AcksNeeded()
	}) {
		atMost = maxIdleProbes
	}
	for look, progress, least := 0, 0, int64(math.MaxInt64); ; look++ {
		facts, err := server.Status(ctx)
		if err != nil {
			return "", err
		}
		missing := truth.Executed.Minus(facts.Held()).Count()
		if missing == 0 {
			return "", nil
		}
		if missing < least {
			progress, least = look, missing
		}
		if look-progress == maxIdleProbes || look == atMost {
			return "", fmt.Errorf("%s of %s still to come: %w", topology.Transactions(missing), s.step.Source, topology.ErrNotYet)
		}
		if err := s.Pause(ctx, receivedEvery); err != nil {
			return "", err
		}
	}
}

// A wait for a replica to receive transactions probes every receivedEvery. One try ends after maxIdleProbes probes without progress, or
// maxReceiveProbes in all. A failover does not wait for the try to end: it aborts the running plan.
const (
	receivedEvery    = 20 * time.Millisecond
	maxIdleProbes    = 50
	maxReceiveProbes = 500
)
