package witness

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/topology"
)

// sign is a symptom as one interval shows it.
type sign struct {
	Symptom
	// accounts, errors and failures count who was hit and why, where that is known.
	accounts, errors map[string]int64
	failures         map[wire.Failure]int64
}

type signID struct {
	kind         Kind
	host, server string
	reads        bool
}

func (s sign) id() signID { return signID{s.Kind, s.Host, s.Server, s.Reads} }

const (
	// leastErrors in one interval are more than an exporter or a few deadlocks a minute make.
	leastErrors = 2
	// readsPerRequest allows for the reads that a request makes before its error.
	readsPerRequest = 4
	// abortFactor allows for an application that ends each request's session without a goodbye, and gets more readers.
	abortFactor = 10
	// pileUp sessions that wait are more than a batch job has.
	pileUp = 5
	// A commit is slow at slowFactor times the usual, but no sooner than slowCommit. At feltCommit it is an outage.
	slowFactor             = 5
	slowCommit, feltCommit = 100 * time.Millisecond, time.Second
)

// findSigns returns the signs of one interval, the most telling first.
func findSigns(now interval) (all []sign) {
	for _, find := range []func(interval) []sign{connectionSigns, blockedLogins, errorSigns, refusedWriteSigns, goneWebServers, waitSigns,
		unansweredSigns, slowCommits} {
		all = append(all, find(now)...)
	}
	return all
}

// connectionSigns finds the proxies at which most new connections fail or are held. Denied logins and broken sessions count only in
// place of commits: beside a pool that works, they may be an exporter's.
func connectionSigns(now interval) (all []sign) {
	late := now.lateFailures()
	lateOnesCount := now.mayHaveStopped() && late > now.commits() && now.rose(late, now.usual.lateFailures)
	for _, p := range now.look.Proxies {
		failures, made := maps.Clone(p.Failed), p.Made
		if p.lateFailures() > 0 && lateOnesCount {
			made = max(made-p.lateFailures(), 0)
		} else {
			delete(failures, wire.LoginDenied)
			delete(failures, wire.Broken)
		}
		s := sign{Symptom: Symptom{Kind: FailedConnections, Host: p.Host, Reads: p.Reads, Felt: true, Count: sum(failures), Of: made,
			Held: p.Held}, failures: failures}
		if !p.Reads {
			s.Server = now.look.Master
		}
		if s.Count > 0 {
			s.Error = p.Error
		}
		if max(s.Count, p.Held, p.Waiting) > made {
			all = append(all, s)
		}
	}
	return all
}

// lateFailures counts the connections to the writer that failed after they were made.
func (p Proxy) lateFailures() int64 {
	if p.Reads {
		return 0
	}
	return p.Failed[wire.LoginDenied] + p.Failed[wire.Broken]
}

func (now interval) lateFailures() (all int64) {
	for _, p := range now.look.Proxies {
		all += p.lateFailures()
	}
	return all
}

// blockedLogins finds that most watchers get no new session at the master.
func blockedLogins(now interval) []sign {
	blocked := now.look.Blocked
	if 2*len(blocked) <= now.look.Watchers {
		return nil
	}
	return []sign{{Symptom: Symptom{Kind: BlockedLogins, Server: now.look.Master, Felt: true, Count: int64(len(blocked)),
		Of: int64(now.look.Watchers), Error: blocked[0].Error}}}
}

// errorSigns finds errors at the master that have taken the place of commits or reads. Beside an application that works as usual, they may
// be a job's, an exporter's or a port check's. Where commits are too rare to tell, failed writes speak for themselves.
func errorSigns(now interval) []sign {
	c := now.master
	if c == nil {
		return nil
	}
	s := sign{Symptom: Symptom{Server: now.look.Master, Felt: true, Of: now.commits()}}
	writes := c.FailedWrites - c.Duplicates // a duplicate key is mostly the application's own logic
	switch {
	case writes >= leastErrors && writes > s.Of && (now.fell() || now.usual.commits.mean < leastCommits):
		s.Kind, s.Count = FailedWrites, c.FailedWrites
	case now.fell() && c.RefusedLogins > s.Of && now.rose(c.RefusedLogins, now.usual.refusedLogins):
		s.Kind, s.Count = RefusedLogins, c.RefusedLogins
	case (now.fell() && c.FailedStatements > s.Of || now.readsFell() && readsPerRequest*c.FailedStatements > c.Reads) &&
		now.rose(c.FailedStatements, now.usual.failedStatements):
		s.Kind, s.Count = FailedStatements, c.FailedStatements
	case now.fell() && c.AbortedSessions > s.Of && now.rose(c.AbortedSessions, abortFactor*now.usual.abortedSessions):
		s.Kind, s.Count = AbortedSessions, c.AbortedSessions
	default:
		return nil
	}
	return []sign{s.blaming(c.Errors)}
}

// blaming returns the sign with the accounts that had errors, and with the error that was raised about as often as the sign counts. MySQL
// also counts errors that no client gets.
func (s sign) blaming(counts *topology.ErrorCounts) sign {
	if counts == nil {
		return s
	}
	if s.Kind != RefusedLogins && s.Kind != AbortedSessions { // MySQL does not count whose these are
		s.accounts = counts.ByAccount
	}
	distance := func(name string) int64 { return max(counts.ByError[name]-s.Count, s.Count-counts.ByError[name]) }
	if names := slices.Sorted(maps.Keys(counts.ByError)); len(names) > 0 {
		nearest := slices.MinFunc(names, func(a, b string) int { return cmp.Compare(distance(a), distance(b)) })
		if distance(nearest) <= s.Count/2 {
			s.errors = map[string]int64{nearest: s.Count}
		}
	}
	return s
}

// refusedWriteSigns finds the writes that the former master refuses. Those at other replicas count only in place of commits: a site may
// run the same job at every server.
func refusedWriteSigns(now interval) (all []sign) {
	for _, name := range slices.Sorted(maps.Keys(now.grown)) {
		refused := refusedWrites(now.grown[name])
		felt := refused > now.commits() && now.fell()
		if name != now.look.Master && refused >= leastErrors && (felt || name == now.look.Former) {
			all = append(all, sign{Symptom: Symptom{Kind: RefusedWrites, Server: name, Count: refused, Felt: felt}}.blaming(now.grown[name].Errors))
		}
	}
	return all
}

// goneWebServers finds those whose going has cost commits, or has left none. Others may serve their clients.
func goneWebServers(now interval) (all []sign) {
	if now.fell() || now.master != nil && now.commits() == 0 && len(now.look.Proxies) == 0 {
		for _, host := range now.look.Gone {
			all = append(all, sign{Symptom: Symptom{Kind: GoneWebServer, Host: host, Felt: true}})
		}
	}
	return all
}

// waitSigns finds statements that wait at the master in place of commits. A report, a dump and a migration take long too, so a few count
// only if they write, and one only if it waits for a lock.
func waitSigns(now interval) []sign {
	if now.master == nil {
		return nil
	}
	waiting, least := now.master.SlowWrites, int64(pileUp)
	if now.fell() {
		if least = 2; now.look.WaitsForLock {
			least = 1
		}
		if now.master.Slow >= max(pileUp, now.commits()) {
			waiting = now.master.Slow
		}
		waiting = max(waiting, now.slowWriters())
	}
	if waiting < least || !now.outweigh(waiting) {
		return nil
	}
	return []sign{{Symptom: Symptom{Kind: WaitingStatements, Server: now.look.Master, Felt: true, Count: waiting, Of: now.commits()}}}
}

// slowWriters returns how many sessions seem to be in a write, if the writes that have ended took seconds. Its text does not tell a write
// that is in a trigger.
func (now interval) slowWriters() int64 {
	spent := time.Duration(now.master.WriteMicros) * time.Microsecond
	if now.master.Writes == 0 || spent/time.Duration(now.master.Writes) < feltCommit {
		return 0
	}
	return min(now.master.Writes, max(now.master.Slow, int64(spent.Seconds()/now.seconds)))
}

// unansweredSigns finds the proxies whose clients await answers on which the master is not at work: in place of commits, or many of them
// at a master with little to do.
func unansweredSigns(now interval) (all []sign) {
	if now.master == nil {
		return nil
	}
	var unanswered, clients int64
	for _, p := range now.look.Proxies {
		if late := p.Unanswered + p.Waiting; !p.Reads && p.Unanswered > 0 {
			unanswered, clients = unanswered+late, clients+p.Open+p.Waiting
			all = append(all, sign{Symptom: Symptom{Kind: UnansweredStatements, Host: p.Host, Server: now.look.Master, Felt: true, Count: late}})
		}
	}
	atWork := float64(now.master.ReadMicros+now.master.WriteMicros) / 1e6 / now.seconds // on average, for the two looks are seconds apart
	many := unanswered >= pileUp && 3*unanswered > clients && float64(unanswered) > pileUp*atWork
	if unanswered <= 2*now.master.Running || !many && !(now.fell() && now.outweigh(unanswered)) {
		return nil
	}
	return all
}

// slowCommits finds commits that have become slow as a whole, and rarer by it.
func slowCommits(now interval) []sign {
	if !now.fell() {
		return nil
	}
	took := commitTime(*now.master)
	if took < slowCommit || took.Seconds() < slowFactor*now.usual.commitSeconds {
		return nil
	}
	return []sign{{Symptom: Symptom{Kind: SlowCommits, Server: now.look.Master, Took: took, Felt: took >= feltCommit}}}
}

func sum[K comparable](counts map[K]int64) (all int64) {
	for _, n := range counts {
		all += n
	}
	return all
}
