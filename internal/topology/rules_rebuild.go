package topology

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Replacement returns the request to replace target's data by a clone of source, with the facts that the watchers already have.
func (p *Assessment) Replacement(target, source string) Replacement {
	r := Replacement{Chain: p.Chain, Target: target, Source: source, Facts: p.allFacts(), Peer: p.Peer, Lag: MaxAckerBacklog,
		Ordered: p.Overwrite == target, Difference: p.Difference}
	server, _ := p.Chain.Server(target)
	facts := r.Facts[target]
	r.Saved = server.Savable(facts, r.errantOn(target)).Union(p.Chain.Errants().SavedByRewind(facts)) // what can be, and what was
	return r
}

// allFacts returns the newest facts of every server that answers, by name.
func (p *Assessment) allFacts() map[string]Facts {
	all := make(map[string]Facts, len(p.seen))
	for name, s := range p.seen {
		if s.up() && s.facts != nil {
			facts := *s.facts
			facts.Variables = s.lasting.variables // the newest probe may be another watcher's, which comes without them
			all[name] = facts
		}
	}
	return all
}

// OtherClone returns the server, other than the named one, whose data is being replaced at the moment, and the source of its copy.
// Both are empty when there is none.
func (p *Assessment) OtherClone(name string) (server, source string) {
	for _, s := range p.Chain.Servers {
		if f := p.seen[s.Name].facts; s.Name != name && p.seen[s.Name].up() && f != nil && f.Clone != nil && f.Clone.State == CloneInProgress {
			return s.Name, f.Clone.Source
		}
	}
	return "", ""
}

// Donor chooses the server to clone the named one from: the least important healthy one, because cloning slows it down. If there is none,
// why says so.
func (p *Assessment) Donor(name string) (donor, why string) {
	if other, from := p.OtherClone(name); other != "" {
		return "", fmt.Sprintf("%s is being rebuilt from %s, one at a time", other, from)
	}
	order := p.Replacement(name, "")
	for _, seat := range []Seat{Dump, Slave, Candidate, Master} {
		for _, s := range p.Chain.Servers {
			seen := p.seen[s.Name]
			if s.Name == name || s.Seat != seat || s.Standing != In || !seen.up() || seen.facts == nil || seen.applierFailed() {
				continue
			}
			if s.Name != p.master.Name && (seen.facts.Link == nil || seen.facts.Link.IO != On || p.isFarBehind(seen) || p.poorDonor(seen)) {
				continue
			}
			if s.Name != p.master.Name && p.spoilsCopy(s.Name, name) {
				continue
			}
			if order.Source = s.Name; len(order.donorObjections()) > 0 {
				continue
			}
			return s.Name, ""
		}
	}
	order.Source = p.master.Name
	return "", cmp.Or(p.NoDonorOfItsVersion(name), JoinObjections(order.settingsObjections()), "no server in rotation is healthy")
}

// spoilsCopy reports whether a replica is known to have other data than the master, or its copy would be no better than the recipient's
// own data.
func (p *Assessment) spoilsCopy(donor, recipient string) bool {
	return p.DiffersAlike(donor) || p.WhyUnproved(recipient) != "" && p.WhyUnproved(donor) != ""
}

// maxDonorDrain is about how long a rebuild waits for its clone donor to execute the transactions that the clone must have.
const maxDonorDrain = Duration(5 * time.Second)

// poorDonor reports whether a replica is a poor clone donor: it or its source lags too much to execute in time what the clone must contain.
func (p *Assessment) poorDonor(s *serverState) bool {
	source := p.byAddr(s.facts.Link.SourceAddr)
	return s.applierLags() || source != nil && source.server.Name != p.master.Name && source.applierLags()
}

// applierLags reports whether a replica's applier lags by more than maxDonorDrain, or waits for a lock.
func (s *serverState) applierLags() bool {
	if s.facts == nil || s.facts.Link == nil {
		return false
	}
	return s.facts.Link.Drain > maxDonorDrain || s.facts.WritesHeldBy != "" && !s.facts.Executed.Contains(s.facts.Held())
}

// serverRebuild matches a quarantined server that is due for an automatic rebuild and has a donor.
func serverRebuild(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.Chain.Servers {
		if donor := p.autoRebuildDonor(s.Name); donor != "" && !p.inBackoff(RuleServerRebuild, s.Name) {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is quarantined and is rebuilt from %s", s.Name, donor)}, true
		}
	}
	return ruleMatch{}, false
}

// autoRebuildDonor returns the donor for an automatic rebuild of the named server, or "" if none is due. An operator's rebuild is
// finished automatically once its clone has dropped the old data.
func (p *Assessment) autoRebuildDonor(name string) string {
	s := p.seen[name]
	if s.server.Standing != Quarantined || p.masterFacts() == nil || !s.up() || s.facts == nil || s.facts.Open() || name == p.Refilling {
		return ""
	}
	if s.facts.Unsurveyed && !p.errantAt(s).Empty() { // its binary log may be filtered
		return ""
	}
	if policy := p.Chain.InForce().Rebuild; policy != RebuildAuto && !p.isCloned(name) && (policy == RebuildNever || !s.cloneBrokeOff()) {
		return ""
	}
	donor, why := p.Donor(name)
	if why != "" || len(p.Replacement(name, donor).Objections()) > 0 || p.RebuildDeadlock(name) != "" {
		return ""
	}
	return donor
}

// cloneBrokeOff reports whether the server's rebuild has dropped its data, and then failed.
func (s *serverState) cloneBrokeOff() bool {
	return s.server.CloneMark != "" && s.facts.Clone != nil && s.facts.Clone.State == CloneFailed && s.facts.Clone.Emptied
}

// isCloned reports whether the server's rebuild has replaced its data, and it only has to rejoin.
func (p *Assessment) isCloned(name string) bool {
	s := p.seen[name]
	return s.facts != nil && s.server.Replaced(*s.facts) && p.errantAt(s).Empty() && p.Chain.Errants().GivenAgain(*s.facts).Empty()
}

// CloneBegun reports whether the server's rebuild has come so far that the rules finish it without an operator.
func (p *Assessment) CloneBegun(name string) bool {
	s := p.seen[name]
	if s == nil || s.server.CloneMark == "" {
		return false
	}
	return !s.up() || s.facts != nil && (s.facts.cloneUnfinished() || s.server.Replaced(*s.facts))
}

// CloneFailure says why the clone of the server's latest rebuild has failed, or returns "". f is a probe of the server.
func (s Server) CloneFailure(f Facts) string {
	if f.Clone == nil || f.Clone.State != CloneFailed || f.Clone.Begun == s.CloneMark {
		return ""
	}
	return fmt.Sprintf("the clone from %s broke off: %s", f.Clone.Source, f.Clone.Error)
}

// serverQuarantined matches a quarantined server, and explains why it is not being rebuilt.
func serverQuarantined(p *Assessment) (ruleMatch, bool) {
	for _, s := range p.notAlerted() {
		if s.Standing == Quarantined {
			return ruleMatch{server: s.Name, why: fmt.Sprintf("%s is quarantined: %s%s", s.Name, s.Why, p.whyNotRebuilt(s.Name))}, true
		}
	}
	return ruleMatch{}, false
}

// whyNotRebuilt returns why the data of a quarantined server is not replaced.
func (p *Assessment) whyNotRebuilt(name string) string {
	if p.masterFacts() == nil || !p.Up(name) || p.Chain.Policy.Rebuild == RebuildNever {
		return ""
	}
	if name == p.Refilling {
		return ". It is restored from a backup, until a server can be cloned"
	}
	donor, why := p.Donor(name)
	if why != "" {
		return ". It is not rebuilt: " + why
	}
	if why := p.RebuildDeadlock(name); why != "" {
		return ". It is not rebuilt: " + why
	}
	if against := p.Replacement(name, donor).Objections(); len(against) > 0 {
		return ". It is not rebuilt: " + JoinObjections(against)
	}
	return ""
}

// JoinObjections joins the texts of the objections into one line.
func JoinObjections(against []Objection) string {
	var out []string
	for _, o := range against {
		out = append(out, o.Text)
	}
	return strings.Join(out, "; ")
}
