package topology

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// errantAt returns the server's errant transactions by the newest probes of it and the master. The probes may be in either order: insisting
// that the server's be the older one would find the transactions late, or never.
func (p *Assessment) errantAt(s *serverState) gtidset.Set {
	mf := p.referenceFacts()
	if mf == nil || !s.up() || s.facts == nil {
		return gtidset.Set{}
	}
	return p.Chain.Errants().At(s.server, *s.facts, *mf)
}

// serverErrant matches a replica that has errant transactions, or that is quarantined and needlessly still has semi-sync on.
func serverErrant(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		if s.Name == p.master.Name || s.Standing == Maintenance || p.inBackoff(RuleServerErrant, s.Name) {
			continue
		}
		if s.Standing == Quarantined {
			if f := p.seen[s.Name].facts; p.seen[s.Name].up() && f != nil && f.MayAcknowledge() && !p.isLastAcker(s.Name) {
				return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is quarantined and still offers acknowledgements", s.Name)}, true
			}
			continue
		}
		if errant := p.errantAt(p.seen[s.Name]); !errant.Empty() && p.unreadErrant(p.seen[s.Name]).Empty() {
			return ruleMatch{server: s.Name, errant: errant, why: fmt.Sprintf("%s holds %s that master %s never had: %s",
				s.Name, Transactions(errant.Count()), p.master.Name, errant)}, true
		}
	}
	return ruleMatch{}, false
}

// serverLeftBehind matches a replica that cannot catch up by replication: it was emptied, or its source has purged what it lacks.
func serverLeftBehind(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Name == p.master.Name || (s.Standing != In && s.Standing != Out) || !seen.up() || seen.facts == nil ||
			p.inBackoff(RuleServerLeftBehind, s.Name) {
			continue
		}
		if u := p.unmetNamed(s.Name, ReqHasData); s.Standing == In && u != nil && p.referenceFacts() != nil {
			return ruleMatch{server: s.Name, why: s.Name + " has to be cloned: " + u.Found}, true
		}
		if seen.facts.Link != nil && seen.facts.Link.IO == On {
			continue
		}
		if s.Standing == Out && (p.Chain.HasNothing(s.Name, *seen.facts) || p.Fails(s.Name, ReqHasData)) && p.referenceFacts() != nil {
			return ruleMatch{server: s.Name, why: s.Name +
				" came back without any data of this chain. The binary logs may lack the earliest of it, " +
				"so a clone is needed"}, true
		}
		source, _ := p.Facts(p.SourceFor(s.Name).Name)
		mf := p.referenceFacts()
		if source == nil || mf == nil {
			continue
		}
		kept := p.keptOnMove(seen)
		// Where the slave's usual source has purged too much, the master may still have it.
		if missing := source.Purged.Minus(kept); !missing.Empty() && !mf.Purged.Minus(kept).Empty() {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s lacks %s that its source has purged: %s", s.Name, Transactions(missing.Count()),
				missing)}, true
		}
	}
	return ruleMatch{}, false
}

// keptOnMove returns the GTIDs that a replica still has after a change of source. A delayed or stopped replica loses its relay log if the
// log has transactions that the master lacks.
func (p *Assessment) keptOnMove(s *serverState) gtidset.Set {
	if link := s.facts.Link; link != nil && link.HoldsBack() {
		if mf := p.referenceFacts(); mf != nil && !p.Chain.Surplus(s.server, *s.facts, *mf).Empty() {
			return s.facts.Executed
		}
	}
	return s.facts.Held()
}

// serverReturned matches a server out of rotation that answers again, is read-only and has no errant transactions.
func serverReturned(p *Assessment) (ruleMatch, bool) {
	if p.referenceFacts() == nil {
		return ruleMatch{}, false
	}
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Standing != Out || !seen.up() || seen.facts == nil || seen.facts.Open() || p.inBackoff(RuleServerReturned, s.Name) ||
			!p.errantAt(seen).Empty() {
			continue
		}
		return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is back and holds nothing that master %s lacks", s.Name, p.master.Name)}, true
	}
	return ruleMatch{}, false
}

// replicaAstray matches a replica whose replication link is wrong. Semi-sync replicas come first, because commits may wait for them.
func replicaAstray(p *Assessment) (first ruleMatch, ok bool) {
	if p.masterFacts() == nil {
		return ruleMatch{}, false
	}
	for _, s := range p.Chain.Servers {
		seen := p.seen[s.Name]
		if s.Standing != In || s.Name == p.master.Name || !seen.up() || seen.facts == nil || p.inBackoff(RuleReplicaAstray, s.Name) {
			continue
		}
		if _, ok := p.stoppedByHand(seen); ok || p.Fails(s.Name, ReqHasData) {
			continue
		}
		source := p.SourceFor(s.Name)
		why := describeLinkFault(seen.facts, source, p.ShouldOfferAcks(s.Name, source.Name))
		if why == "" {
			why = p.describeLateSemiSync(s.Name, source.Name)
		}
		if why == "" && seen.untriedTLS && p.mayEncryptLinks() {
			why = "does not verify its source"
			if !seen.facts.Link.TLS.On {
				why = "replicates without TLS"
			}
		}
		if why != "" && (!ok || p.Chain.IsAcker(s.Name) && !p.Chain.IsAcker(first.server)) {
			first, ok = ruleMatch{server: s.Name, why: s.Name + " " + why}, true
		}
	}
	return first, ok
}

// mayEncryptLinks reports whether working replication links should be restarted with stronger TLS now. While failoverd may not act, such
// a link is not a fault.
func (p *Assessment) mayEncryptLinks() bool {
	may, _ := p.Chain.MayAct(p.Now, Mend)
	return may
}

// SourceFor returns the server that the named one should replicate from now; every plan takes its sources from here. That is its usual
// source, or the master if the usual one cannot serve: it is unreachable, fails a requirement, runs a newer MySQL series, or has purged
// what the replica needs, as after a rebuild. MySQL also refuses a source that lacks GTIDs of its own UUID which the replica holds (error
// 13114). A rebuilt server lacks those until it has executed the empty transactions that the master committed under them.
func (p *Assessment) SourceFor(name string) Server {
	source, _ := p.Chain.Server(p.intendedSource(name))
	s, replica := p.seen[source.Name], p.seen[name]
	switch {
	case s == nil:
	case replica != nil && replica.facts != nil && replica.pinnedToSource() && p.follows(replica, p.master):
		return p.master
	case source.Name != p.master.Name && (slices.Contains(p.Backoffs.FailingAppliers, source.Name) || p.Barred(source.Name, AsSource) != nil):
		return p.master
	case s.missed() >= p.quorum() && s.unanswered >= p.Chain.Policy.DeadAfter:
		return p.master
	case source.Name != p.master.Name && (s.probesStale() || s.isReceiverStuck() || p.onTrial(replica)):
		return p.master
	case s.facts == nil || replica == nil || replica.facts == nil:
	case source.Name != p.master.Name && s.pinnedToSource(): // its relay log is fetched again only once another replica has a copy
		return p.master
	case !s.facts.Purged.Minus(p.keptOnMove(replica)).Empty():
		return p.master
	case source.Name != p.master.Name && !replica.facts.Held().OfServer(s.facts.UUID).Minus(s.facts.Executed).Empty():
		return p.master
	case source.Name != p.master.Name && slices.Contains(p.Chain.Stale, source.Name):
		return p.master
	case p.Older(name, source.Name) && !p.IsFallback(name): // the candidate was upgraded first
		return p.master
	}
	return source
}

// describeLinkFault describes how a replica's link differs from the wanted source and semi-sync setting, or returns "".
func describeLinkFault(f *Facts, source Server, mayAck bool) string {
	switch {
	case f.Link == nil:
		return "has no source, should follow " + source.Name
	case f.Link.SourceAddr != source.Addr():
		return fmt.Sprintf("follows %s, should follow %s (%s)", f.Link.SourceAddr, source.Name, source.Addr())
	case f.Link.IO == Off:
		return "does not receive from " + source.Name
	case f.Link.SQL == Off && f.Link.SQLError == "":
		return "receives but does not apply"
	case !f.Link.AutoPosition:
		return "follows without auto-position"
	case f.Link.HeartbeatTooLong():
		return fmt.Sprintf("hears from an idle %s only every %s: it could not tell in time that it is gone", source.Name, f.Link.Heartbeat)
	case f.Link.Drifted():
		return "has a link that differs from the configuration: " + f.Link.Drift
	case f.Source.Enabled:
		return "has " + f.Spell("rpl_semi_sync_source_enabled") + " = ON, so its applier waits for acknowledgements"
	case f.Offline:
		return "is in offline mode"
	case mayAck && !f.ReplicaSemiSync:
		return "should offer acknowledgements"
	case !mayAck && f.ReplicaSemiSync:
		return "offers acknowledgements and should not"
	}
	return ""
}

// describeLateSemiSync returns why a replica must reconnect for its semi-sync setting to take effect, or "". MySQL has one semi-sync status
// for all channels, so the reconnect breaks the others. Only an acker is worth that.
func (p *Assessment) describeLateSemiSync(name, source string) string {
	f := p.seen[name].facts
	switch from, _ := p.Facts(source); {
	case len(f.Channels) > 0 && !p.Chain.IsAcker(name):
	case f.Link.SemiSyncLingers:
		return "has semi-sync disabled, but still acknowledges"
	case f.Link.SemiSyncInactive && from != nil && from.Source.Installed:
		return "has semi-sync enabled, but connected without it"
	}
	return ""
}

// eventsAsleep matches a writable master at which scheduled events do not run.
func eventsAsleep(p *Assessment) (ruleMatch, bool) {
	mf := p.masterFacts()
	if mf == nil || !mf.Open() || mf.AsleepEvents == 0 || p.inBackoff(RuleEventsAsleep, p.master.Name) {
		return ruleMatch{}, false
	}
	return ruleMatch{server: p.master.Name, why: fmt.Sprintf("%d scheduled events do not run at master %s", mf.AsleepEvents, p.master.Name)},
		true
}

// replicaBroken matches a server whose SQL thread has stopped with an error, unless it is in maintenance.
func replicaBroken(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		seen := p.seen[s.Name]
		if s.Standing != Maintenance && seen.up() && seen.facts != nil && seen.applierFailed() {
			match := seen.applierMatch()
			match.why = cmp.Or(p.FallbackError(s.Name), match.why)
			return match, true
		}
	}
	return ruleMatch{}, false
}

// serverMissing matches a server that no watcher can query, unless it is in maintenance.
func serverMissing(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		seen := p.seen[s.Name]
		if s.Standing == Maintenance {
			continue
		}
		if seen.up() || seen.excluded != nil || seen.isReceiverStuck() {
			continue
		}
		why := fmt.Sprintf("%s (%s) is %s", s.Name, s.Seat, seen.describeContacts(p.Watchers))
		if s.Standing == Quarantined {
			why += fmt.Sprintf("; it is quarantined: %s", s.Why)
		}
		return ruleMatch{server: s.Name, why: why, detail: seen.lastErr}, true
	}
	return ruleMatch{}, false
}

// factsMissing matches a server that answers but has had no status probe since the chain last changed.
func factsMissing(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		if seen := p.seen[s.Name]; seen.up() && seen.facts == nil {
			return ruleMatch{server: s.Name, why: s.Name + " has not been looked at since the chain was last changed"}, true
		}
	}
	return ruleMatch{}, false
}
