package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Case is the whole input of the rules for one chain: its recorded state and the watchers' probe results. It is plain data, so a verdict
// can be replayed from a file.
type Case struct {
	Chain Chain `json:"chain"`
	// Watchers is the number of voting watchers in the cluster.
	Watchers int `json:"watchers"`
	// Views has at most one view per watcher.
	Views []View `json:"views"`
	// Now is the leader's clock. It is used only for pauses and the hold-down after a failover.
	Now time.Time `json:"now"`
	// Settled is the time since the chain was last changed by a plan, or since the leader was elected. Facts from before
	// say nothing about the present chain and do not count. 0 means without limit.
	Settled Duration `json:"settled,omitempty"`
	// MarkAge is the time since the chain's high-water mark last grew: probes of the master from before may lack some of it. 0 means that all
	// probes are younger.
	MarkAge Duration `json:"markAge,omitempty"`
	// Published is true if the newest published topology document shows the present chain.
	Published bool `json:"published"`
	// Backoffs lists the repairs that the leader does not retry at the moment.
	Backoffs Backoffs `json:"backoffs,omitzero"`
	// Refilling is the server into which the dump service is restoring a backup, or "". The service stops within seconds once another server
	// can be cloned.
	Refilling string `json:"refilling,omitempty"`
	// Backups is what the leader knows of the product's dump service.
	Backups Backups `json:"backups,omitzero"`
	// Guarded lists the servers whose guard is waiting for the leader's orders, or was a moment ago.
	Guarded []string `json:"guarded,omitempty"`
	// PoolFilling is true during a rolling restart, while the candidate's buffer pool is being loaded or warmed.
	PoolFilling bool `json:"poolFilling,omitempty"`
	// RelayLogFull are the servers whose guard reports no room for the relay log.
	RelayLogFull []string `json:"relayLogFull,omitempty"`
	// Stopping maps a server name to the mysqld process that has announced its shutdown to the leader.
	Stopping map[string]string `json:"stopping,omitempty"`
	// Overwrite is the server whose data a person wants replaced, even if it is foreign.
	Overwrite string `json:"overwrite,omitempty"`
	// CaughtUp maps the name of a restarted acker to its mysqld process, once the leader has seen that catch up with the master.
	CaughtUp map[string]string `json:"caughtUp,omitempty"`
	// Promoting is true if the running plan may have made a server writable that the journal does not yet list as the master.
	Promoting bool `json:"promoting,omitempty"`
	// Difference is nil unless the latest data comparison found the same difference from the master at all replicas.
	Difference *Difference `json:"difference,omitempty"`
	// Slowdown is what the leader has measured while flow control delayed commits.
	Slowdown Slowdown `json:"slowdown,omitzero"`
	// MeasuredLags has the lag of each replica that the leader has seen to be behind the master.
	MeasuredLags map[string]Lag `json:"measuredLags,omitempty"`
	// Peer is what the leader knows of the hosts of the product's peer, if it has one. PeerLag is how far it has seen a standby's master
	// to be behind them.
	Peer    PeerView `json:"peer,omitempty"`
	PeerLag Lag      `json:"peerLag,omitzero"`
	// PeerVariables are those of the peer's master. They are read for a planned switch of sites.
	PeerVariables Variables `json:"-"`
	// Restarting lists the servers that are about to be restarted. It is nil except in the result of Assessment.AfterRestarts.
	Restarting []string `json:"-"`
}

// MaxViewAge is the age above which a watcher's view is ignored.
const MaxViewAge = Duration(1500 * time.Millisecond)

// Assessment is a Case with the fresh views of all watchers merged, server by server. Rules and planners query it.
type Assessment struct {
	Case
	*Fitness
	fresh  []View // the watchers' views that are recent enough to count
	master Server
	// seen has the state of every server, in rotation or not, by name.
	seen map[string]*serverState
	// consented is true in the result of WithConsent.
	consented bool
	// alerted names the servers for which Alerts has a verdict of the rule that it is trying.
	alerted []string
}

// serverState is one server's state, merged from the fresh views of all watchers.
type serverState struct {
	server Server
	// These count the watchers by probe result. alive counts any other sign of life, absent the watchers with no probe of the server.
	answered, refused, silent, alive, absent int
	// offline counts the watchers in alive that found the server in offline mode.
	offline int
	// unanswered is how long a majority of the watchers could not reach the server. Without a majority it is the shortest of misses.
	unanswered Duration
	misses     []Duration // per watcher that cannot reach the server: for how long
	// hanging is how long the write probes of a majority have hung.
	hanging Duration
	hangs   []Duration // the same per watcher
	// lacks is the age of the oldest write that the server has not received from the master, according to a majority.
	lacks   Duration
	lacking []Duration // the same per watcher
	// stalled is how long commits have waited at the server: the shortest time that any watcher reports.
	stalled      Duration
	stalledKnown bool
	// facts is the newest status probe of all watchers, and factsAge is its age.
	facts    *Facts
	factsAge Duration
	lasting  stableFacts // version and accounts, from probes of any age
	// examined is the age of the newest status probe, even one from before the chain last changed. It is 0 if there was none.
	examined Duration
	lastErr  string // the error of a failed probe
	// byHand is at most how long ago an operator made the server read-only or stopped its replication, or 0.
	byHand Duration
	// ran is true if the server has not restarted since it was last seen writable.
	ran bool
	// denied lists the accounts that the server refused to any watcher, since each watcher may be the next leader.
	denied Denials
	// untriedTLS is true if any watcher has found Link.UntriedTLS. The newest facts may not be the leader's.
	untriedTLS bool
	// excluded is the essential requirement that the server fails, or nil.
	excluded *Unmet
	// probesHang counts the watchers in answered whose status probes get no answer.
	probesHang int
	// jam is the evidence that the server's IO thread is stuck, and jammedFor is for how long: see hideStuck.
	jam       string
	jammedFor Duration
}

// Assess merges the fresh views of the case into an Assessment.
func (c Case) Assess() *Assessment {
	p := &Assessment{Case: c, seen: make(map[string]*serverState, len(c.Chain.Servers)), fresh: make([]View, 0, len(c.Views))}
	p.master, _ = c.Chain.At(Master)
	all := make([]serverState, len(c.Chain.Servers))
	for i, s := range c.Chain.Servers {
		all[i].server = s
		p.seen[s.Name] = &all[i]
	}
	for _, v := range c.Views {
		if v.Age <= MaxViewAge {
			p.fresh = append(p.fresh, v)
		}
	}
	slices.SortFunc(p.fresh, func(a, b View) int { return strings.Compare(a.Watcher, b.Watcher) })
	for _, s := range c.Chain.Servers {
		seen := p.seen[s.Name]
		for _, v := range p.fresh {
			seen.addView(v, c.Settled)
		}
		if n := len(seen.misses); n > 0 {
			slices.SortFunc(seen.misses, func(a, b Duration) int { return cmp.Compare(b, a) })
			seen.unanswered = seen.misses[min(n, p.quorum())-1]
		}
		if len(seen.hangs) >= p.quorum() {
			slices.SortFunc(seen.hangs, func(a, b Duration) int { return cmp.Compare(b, a) })
			seen.hanging = seen.hangs[p.quorum()-1]
		}
		if len(seen.lacking) >= p.quorum() {
			slices.SortFunc(seen.lacking, func(a, b Duration) int { return cmp.Compare(b, a) })
			seen.lacks = seen.lacking[p.quorum()-1]
		}
		if seen.facts != nil && seen.facts.Denied != seen.denied {
			facts := *seen.facts
			facts.Denied, seen.facts = seen.denied, &facts
		}
	}
	if p.overload().For > 0 { // the write probes of the other watchers wait in the same queue
		p.seen[p.master.Name].hanging = 0
	}
	p.Fitness = newFitness(&p.Chain, func(name string) (*Facts, stableFacts) { return p.seen[name].facts, p.seen[name].lasting })
	if c.Restarting != nil {
		p.dropCuredByRestart(c.Restarting)
	}
	p.hideExcluded()
	p.hideStuck()
	return p
}

// addView merges one watcher's view of the server into s. settled is the time since the last plan or leader election; older status probes
// are not used as facts.
func (s *serverState) addView(v View, settled Duration) {
	sighting, ok := v.Sightings[s.server.Name]
	if !ok {
		s.absent++
		return
	}
	switch sighting.Contact {
	case Answered:
		s.answered++
		if sighting.ProbesHang {
			s.probesHang++
		}
	case Refused:
		s.refused++
	case Silent:
		s.silent++
	default:
		s.alive++
	}
	if sighting.Contact == Offline {
		s.offline++
	}
	if sighting.Hanging > 0 && !sighting.Contact.Missed() { // what holds up the pings holds up the writes
		s.hangs = append(s.hangs, sighting.Hanging)
	}
	if sighting.Lacks > 0 {
		s.lacking = append(s.lacking, sighting.Lacks)
	}
	if sighting.Contact.Missed() {
		s.misses = append(s.misses, sighting.Unanswered+v.Age)
	}
	if sighting.Contact != Answered && sighting.Error != "" {
		s.lastErr = sighting.Error
	}
	age := sighting.FactsAge + v.Age
	s.lasting.add(sighting.Facts, age)
	if sighting.Facts != nil && (s.examined == 0 || age < s.examined) {
		s.examined = age
	}
	if sighting.Facts == nil || (settled > 0 && age >= settled) {
		return
	}
	if sighting.Contact == Answered && (!s.stalledKnown || sighting.Stalled < s.stalled) {
		s.stalled, s.stalledKnown = sighting.Stalled, true
	}
	denied := sighting.Facts.Denied
	s.denied = Denials{cmp.Or(s.denied.Control, denied.Control), cmp.Or(s.denied.Replication, denied.Replication)}
	for _, link := range []*Link{sighting.Facts.Link, sighting.Facts.Feed} {
		s.untriedTLS = s.untriedTLS || (link != nil && link.UntriedTLS)
	}
	s.ran = s.ran || sighting.ByHand > 0
	if since := sighting.ByHand + v.Age; sighting.ByHand > 0 && (settled == 0 || since < settled) {
		s.byHand = max(s.byHand, since)
	}
	if s.facts == nil || age < s.factsAge {
		s.facts, s.factsAge = sighting.Facts, age
	}
}

// missed counts the watchers whose probe was refused or got no answer.
func (s *serverState) missed() int { return s.refused + s.silent }

// up reports whether some watcher can talk to the server.
func (s *serverState) up() bool { return s != nil && s.answered > 0 }

// blindTimeout is how long a server may answer pings without a finished status probe. It is long, to allow for an overloaded watcher.
const blindTimeout = Duration(30 * time.Second)

// probesStale reports whether the server answers pings but no status probe has finished for blindTimeout. Its disk may hang.
func (s *serverState) probesStale() bool { return s.up() && s.examined >= blindTimeout }

// quorum returns the number of watchers that make a majority.
func (p *Assessment) quorum() int { return p.Watchers/2 + 1 }

// factsBeforeMaster returns the newest facts of a server that were read no later than the master's, so that their GTID sets can be
// compared.
func (p *Assessment) factsBeforeMaster(s *serverState) *Facts {
	limit := p.seen[p.master.Name].factsAge
	if s.facts == nil || s.factsAge >= limit {
		return s.facts
	}
	var best *Facts
	bestAge := Duration(0)
	for _, v := range p.fresh {
		sighting := v.Sightings[s.server.Name]
		age := sighting.FactsAge + v.Age
		if sighting.Facts == nil || age < limit || (p.Settled > 0 && age >= p.Settled) || (best != nil && age >= bestAge) {
			continue
		}
		best, bestAge = sighting.Facts, age
	}
	return best
}

// masterMissed reports whether a majority of all watchers cannot reach the master.
func (p *Assessment) masterMissed() bool {
	return p.seen[p.master.Name].missed() >= p.quorum()
}

// masterRefused reports whether a majority got "connection refused" from the master's host, and no watcher has any sign of life.
func (p *Assessment) masterRefused() bool {
	m := p.seen[p.master.Name]
	return m.refused >= p.quorum() && m.answered == 0 && m.alive == 0
}

// directReplicas returns the servers in rotation whose source is the master, or should be.
func (p *Assessment) directReplicas() []*serverState {
	var out []*serverState
	for _, s := range p.Chain.Servers {
		if s.Standing == In && s.Name != p.master.Name && (p.Chain.SourceOf(s.Name) == p.master.Name || p.follows(p.seen[s.Name], p.master)) {
			out = append(out, p.seen[s.Name])
		}
	}
	return out
}

// follows reports whether the server was last seen to replicate from source. That need not be its usual source: a slave replicates from the
// master while the candidate is lost.
func (p *Assessment) follows(s *serverState, source Server) bool {
	return s.facts != nil && s.facts.Link != nil && s.facts.Link.SourceAddr == source.Addr()
}

// hearsSinceOutage reports whether the replica received from the master after the watchers lost the master. A link that was silent for
// timeout does not count. known is false if the replica was not probed since the outage began.
func (p *Assessment) hearsSinceOutage(r *serverState, timeout Duration) (hears, known bool) {
	if !r.up() || r.facts == nil || r.factsAge >= p.seen[p.master.Name].unanswered {
		return false, false
	}
	link := r.facts.Link
	if link == nil || link.IO != On || link.SourceAddr != p.master.Addr() {
		return false, true
	}
	return link.Silence < timeout, true
}

// heartbeatTooRare reports whether the replica's heartbeat period is so long that its silence proves nothing yet. MySQL's default is 30 s.
// timeout is the silence after which a source normally counts as lost.
func (s *serverState) heartbeatTooRare(timeout Duration) bool {
	link := s.facts.Link
	return link != nil && link.IO == On && (link.Heartbeat == 0 || link.Heartbeat > timeout && link.Silence < link.Heartbeat+timeout)
}

// replicasLostMaster reports whether all reachable direct replicas, and at least one, have lost the master too: their link is down, or
// silent for timeout. The string gives the evidence.
func (p *Assessment) replicasLostMaster(timeout Duration) (bool, string) {
	agreed := 0
	late := ""
	for _, r := range p.directReplicas() {
		if !r.up() {
			continue
		}
		hears, known := p.hearsSinceOutage(r, timeout)
		switch {
		case !known && r.probesStale(): // else a failover would wait for its disk for ever
			late = fmt.Sprintf("%s answers, and no status probe of it ends: its disk may stand still", r.server.Name)
			continue
		case !known:
			return false, fmt.Sprintf("no status probe of %s since the master went away", r.server.Name)
		case hears:
			return false, fmt.Sprintf("%s still hears the master (%s ago)", r.server.Name, r.facts.Link.Silence.Std().Round(time.Millisecond))
		case r.heartbeatTooRare(timeout):
			late = fmt.Sprintf("%s hears an idle master only every %s, so its silence says nothing", r.server.Name, r.facts.Link.Heartbeat)
			continue
		}
		agreed++
	}
	if agreed == 0 {
		return false, cmp.Or(late, "no direct replica can be asked")
	}
	return true, fmt.Sprintf("%d of its direct replicas lost it too", agreed)
}

// missingEverywhere returns the transactions that the master was seen to commit (the high-water mark) and that no reachable server in
// rotation holds.
func (p *Assessment) missingEverywhere() gtidset.Set {
	var held gtidset.Set
	for _, s := range p.seen {
		if s.up() && s.facts != nil && p.Untrusted(s.server.Name) == nil && (s.server.Standing == In || p.mayRejoinAsMaster(s)) &&
			!p.HasErrantRows(s.server.Name) {
			held = held.Union(s.facts.Held().Minus(s.server.Errants().Skipped()))
		}
	}
	return p.Chain.HighWater.Minus(held)
}

// MissingEverywhere returns the transactions that the master was seen to commit (the high-water mark) and that no reachable server in
// rotation holds.
func (p *Assessment) MissingEverywhere() gtidset.Set { return p.missingEverywhere() }

// HeldNowhere returns the transactions that the master was seen to commit and that no reachable replica holds, not even a quarantined
// or doubted one.
func (p *Assessment) HeldNowhere() gtidset.Set {
	missing := p.missingEverywhere()
	for _, s := range p.seen {
		if p.hasChainData(s) {
			missing = missing.Minus(s.facts.Held().Minus(s.server.Errants().Skipped()))
		}
	}
	return missing
}

// masterFacts returns the master's newest facts, or nil if it does not answer.
func (p *Assessment) masterFacts() *Facts {
	m := p.seen[p.master.Name]
	if !m.up() {
		return nil
	}
	return m.facts
}

// describeContacts summarises the watchers' probe results, as in "not answering 2 of 3 watchers". watchers is their total number.
func (s *serverState) describeContacts(watchers int) string {
	var parts []string
	for _, part := range []struct {
		n    int
		word string
	}{{s.answered, "answering"}, {s.refused, "refusing connections from"}, {s.silent, "not answering"}, {s.alive, "alive but closed to"}} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%s %d of %d watchers", part.word, part.n, watchers))
		}
	}
	if s.excluded != nil {
		return "unable to take part"
	}
	if s.isReceiverStuck() {
		return "stuck: it " + s.jam
	}
	if len(parts) == 0 {
		return "not seen"
	}
	return strings.Join(parts, ", ")
}

// Up reports whether some watcher can talk to the named server.
func (p *Assessment) Up(name string) bool { return p.seen[name].up() }

// Answers reports whether no watcher has just lost the named server, so that an SQL statement for it is not likely to hang.
func (p *Assessment) Answers(name string) bool {
	s := p.seen[name]
	return s.up() && (s.missed() == 0 || s.missed() < p.quorum() && s.unanswered > 2*p.Chain.Policy.DeadAfter)
}

// Alive reports whether some watcher has a sign of life of the named server.
func (p *Assessment) Alive(name string) bool {
	s := p.seen[name]
	return s != nil && s.answered+s.alive > 0
}

// Missed reports whether a majority of all watchers cannot reach the named server.
func (p *Assessment) Missed(name string) bool {
	s := p.seen[name]
	return s != nil && s.missed() >= p.quorum()
}

// Silent reports whether a majority of all watchers get no answer from the named server, and none gets even a refusal from its host.
func (p *Assessment) Silent(name string) bool {
	s := p.seen[name]
	return p.Missed(name) && s.refused == 0 && !s.up()
}

// MissedFor returns how long a majority of all watchers could not reach the named server, 0 while it can.
func (p *Assessment) MissedFor(name string) Duration {
	if !p.Missed(name) {
		return 0
	}
	return p.seen[name].unanswered
}

// Facts returns the newest facts of the named server and their age. They are nil if no fresh view has any.
func (p *Assessment) Facts(name string) (*Facts, Duration) {
	s := p.seen[name]
	if s == nil {
		return nil, 0
	}
	return s.facts, s.factsAge
}

// Contacts summarises the watchers' probe results for the named server, as in "not answering 2 of 3 watchers".
func (p *Assessment) Contacts(name string) string {
	s := p.seen[name]
	if s == nil {
		return "not in the chain"
	}
	return s.describeContacts(p.Watchers)
}

// WithChain returns an assessment of the same facts for another state of the chain, such as the state after a planned change.
func (p *Assessment) WithChain(chain Chain) *Assessment {
	c := p.Case
	c.Chain = chain
	return c.Assess()
}

// Errant returns the errant transactions of the named replica, as it was last seen.
func (p *Assessment) Errant(name string) gtidset.Set { return p.errantAt(p.seen[name]) }

// LastFacts returns the newest probe result that any watcher has of a server, and its age. Unlike the failover rules, it also accepts
// results from before the last plan, because a dead master has no newer ones.
func (c Case) LastFacts(name string) (facts *Facts, age time.Duration) {
	for _, view := range c.Views {
		seen := view.Sightings[name]
		if its := (seen.FactsAge + view.Age).Std(); seen.Facts != nil && (facts == nil || its < age) {
			facts, age = seen.Facts, its
		}
	}
	return facts, age
}
