package topology

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// HostLoss describes a hypothetical host failure, for the readiness check.
type HostLoss struct {
	// Servers are the servers that stop answering, and Watchers the watchers that stop reporting.
	Servers, Watchers []string
	// Contact is how the probes of those servers fail, and For is how long ago that began.
	Contact Contact
	For     Duration
}

// After returns a simulated assessment of the chain after the loss of a host. The other servers stay as they are, except that they no
// longer hear a lost source.
func (p *Assessment) After(loss HostLoss) *Assessment {
	c := p.Case
	c.Now = c.Now.Add(loss.For.Std())
	if loss.Contact == Silent { // a guard is lost with its host
		c.Guarded = without(c.Guarded, loss.Servers)
	}
	stalls := p.AcksLeft(loss.Servers) < p.Chain.AcksAtMaster()
	facts := make(map[string]*Facts, len(p.seen)) // any watcher that is left would read them
	for name, s := range p.seen {
		if facts[name] = s.facts; s.facts != nil && s.facts.Link != nil && !slices.Contains(loss.Servers, name) {
			facts[name] = p.replicaAfter(loss, name, s.facts)
		}
	}
	c.Views = make([]View, 0, len(p.fresh))
	for _, v := range p.fresh {
		if slices.Contains(loss.Watchers, v.Watcher) {
			continue
		}
		v.Sightings, v.Age = maps.Clone(v.Sightings), 0
		for name, s := range v.Sightings {
			if facts[name] != nil {
				s.Facts, s.FactsAge = facts[name], p.seen[name].factsAge
			}
			if slices.Contains(loss.Servers, name) {
				if !s.Contact.Missed() {
					s.Contact, s.Error = loss.Contact, "lost too"
				}
				s.Unanswered, s.Stalled, s.Hanging = s.Unanswered+loss.For, 0, 0
			} else if name == p.master.Name && stalls {
				s.Stalled += loss.For
			}
			v.Sightings[name] = s
		}
		c.Views = append(c.Views, v)
	}
	return c.Assess()
}

// replicaAfter returns what a probe of the replica would show after the simulated loss of a host. f is the replica's present probe.
func (p *Assessment) replicaAfter(loss HostLoss, name string, f *Facts) *Facts {
	source := p.byAddr(f.Link.SourceAddr)
	if source == nil || !slices.Contains(loss.Servers, source.server.Name) {
		return f
	}
	facts, link := *f, *f.Link
	facts.Link, link.Silence = &link, link.Silence+loss.For
	if link.IO == On && loss.Contact == Refused {
		link.IO = Connecting
	}
	// The master may have been probed after the acker. What it committed in between, the acker has: unless it is in no binary log.
	if master := p.masterFacts(); master != nil && source.server.Name == p.master.Name && f.Link.IO == On && p.Chain.IsAcker(name) {
		link.Received = link.Received.Union(p.Chain.HighWater.Minus(master.Purged))
	}
	return &facts
}

// AcksLeft returns how many ackers would still acknowledge after the loss of these servers.
func (p *Assessment) AcksLeft(lost []string) int {
	return len(p.ActiveAckers(without(p.Chain.Ackers, lost), nil))
}

// ReceiveTime estimates how long the named replica needs to receive what the master has committed, as over a slow network. The replica
// acknowledges nothing until it has caught up, and is assumed to receive at least as fast as it executes. known is false if it
// lacks transactions and executes none.
func (p *Assessment) ReceiveTime(name string) (took Duration, known bool) {
	return p.receiveTimeFrom(p.master.Name, name)
}

// ReceiveTimeUnder is ReceiveTime for a failover to target. A replica of the target gets the target's backlog while that is executed, so
// only what the target has executed already takes more time.
func (p *Assessment) ReceiveTimeUnder(target, name string) (took Duration, known bool) {
	if f, _ := p.Facts(name); f != nil && f.Link != nil && f.Link.SourceAddr == p.seen[target].server.Addr() {
		return p.receiveTimeFrom(target, name)
	}
	return p.ReceiveTime(name)
}

func (p *Assessment) receiveTimeFrom(source, name string) (took Duration, known bool) {
	s, m := p.seen[name], p.seen[source]
	if !s.up() || s == m || s.facts == nil || m.facts == nil {
		return 0, true
	}
	between := float64(m.facts.Rate) * (s.factsAge - m.factsAge).Std().Seconds() // what the source committed between the probes
	missing := float64(m.facts.Executed.Minus(m.facts.Purged).Minus(s.facts.Held()).Count())
	if missing == 0 || missing-between <= 1+float64(m.facts.Rate)/4 { // so much is on its way over any line
		return 0, true
	}
	if s.facts.Rate == 0 {
		return 0, slices.ContainsFunc(p.fresh, func(v View) bool { // an idle replica may have been probed just before a burst
			then := v.Sightings[source]
			return then.Facts != nil && then.FactsAge+v.Age <= s.factsAge+Duration(time.Second) && s.facts.Held().Contains(then.Facts.Executed)
		})
	}
	return Duration(min((missing-between)/float64(s.facts.Rate), maxMeasured.Seconds()) * float64(time.Second)), true
}

// queueTime estimates how long the named acker needs to receive the commits that wait at the master, as when the whole network is slow.
// known is false if they stall and it executes nothing.
func (p *Assessment) queueTime(name string) (took Duration, known bool) {
	acker, master := p.seen[name].facts, p.masterFacts()
	switch {
	case master == nil || master.Source.Waiting <= 1+acker.Rate/4:
		return 0, true
	case acker.Rate == 0:
		return 0, p.Stalled() == 0
	}
	return Duration(time.Duration(master.Source.Waiting) * time.Second / time.Duration(acker.Rate)), true
}

// AckTime returns how long commits would wait for the remaining ackers if these servers were lost. If that is not known, unmeasured names a
// replica without a rate. The caller must check with AcksLeft that as many remain as the master waits for.
func (p *Assessment) AckTime(lost []string) (took Duration, unmeasured string) {
	times := []Duration{0}
	for _, acker := range p.ActiveAckers(without(p.Chain.Ackers, lost), nil) {
		receive, receiveKnown := p.ReceiveTime(acker)
		if queue, queueKnown := p.queueTime(acker); receiveKnown && queueKnown {
			times = append(times, receive+queue)
		} else {
			unmeasured = acker
		}
	}
	if len(times) <= p.Chain.AcksAtMaster() {
		return 0, unmeasured
	}
	slices.Sort(times)
	return times[p.Chain.AcksAtMaster()], ""
}

// RevokeTime returns how long it may take to stop the IO threads of the replicas, after their master has been silent for the given time.
// After replica_net_timeout an IO thread connects again, and STOP REPLICA waits until that attempt has timed out too.
func (p *Assessment) RevokeTime(silent Duration) (longest Duration) {
	for _, s := range p.directReplicas() {
		if !s.up() || s.facts == nil {
			continue
		}
		seconds, _ := strconv.Atoi(s.facts.Settings["replica_net_timeout"])
		if timeout := Duration(time.Duration(seconds) * time.Second); timeout < silent {
			longest = max(longest, timeout)
		}
	}
	return longest
}

// VerdictTimes returns the times after a server's loss at which the verdict can change, earliest first.
func (p *Assessment) VerdictTimes(server string) []Duration {
	policy := p.Chain.Policy
	if server == p.master.Name {
		dead := max(policy.DeadAfter, policy.LinkDeadAfter)
		return []Duration{dead, max(dead, maxProbeAge), max(dead, candidateTimeout)}
	}
	return []Duration{ackerTimeout, stallTimeout, max(stallTimeout, policy.AloneAfter)}
}

// Recovery returns the verdict whose plan lets writes continue without the lost server, assuming that other repairs are done. If no rule
// asks for such a plan, due is false and the verdict says why.
func (p *Assessment) Recovery(lost string) (v Verdict, due bool) {
	for _, rule := range Rules {
		if !slices.Contains([]Action{Failover, Record, Wait, Alert}, rule.Action) && rule.Name != RuleAckersLost {
			continue
		}
		if f, ok := rule.match(p); ok && !p.inBackoff(rule.Name, f.server) {
			v = rule.verdict(f)
			return v, v.Action == Failover || v.Rule == RuleAckersLost && lost != p.master.Name
		}
	}
	return Verdict{Why: "no rule replaces " + lost}, false
}

// Unprobed names a server in rotation that answers and has no status probe since the chain last changed. It is empty if there is none.
func (p *Assessment) Unprobed() string {
	for _, s := range p.Chain.Servers {
		if seen := p.seen[s.Name]; s.Standing == In && seen.up() && seen.facts == nil && !seen.probesStale() {
			return s.Name
		}
	}
	return ""
}

// Denied says which of failoverd's MySQL accounts the named server refuses to any watcher.
func (p *Assessment) Denied(name string) Denials {
	if s := p.seen[name]; s != nil {
		return s.denied
	}
	return Denials{}
}

// RunsOn reports whether the server is on the host of that name or address. A loopback address tells nothing: a deployment on one
// machine stands for one on several.
func (s Server) RunsOn(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil && addr.IsLoopback() || host == "localhost" {
		return false
	}
	return strings.EqualFold(s.Host, host)
}
