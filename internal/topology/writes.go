package topology

import (
	"fmt"
	"slices"
	"strings"
)

// Answer is yes, no or unknown. The values are a wire format.
type Answer string

// The answers.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
)

// Claim is a yes, no or unknown answer to a status question, with its reason.
type Claim struct {
	Answer Answer `json:"answer"`
	// Text is one or more whole sentences that begin with the answer. It may be printed alone.
	Text string `json:"text"`
}

// Claimf returns a claim whose text is the answer's word, and then the formatted sentences.
func Claimf(answer Answer, format string, args ...any) Claim {
	word := strings.ToUpper(string(answer[:1])) + string(answer[1:])
	return Claim{Answer: answer, Text: word + ". " + fmt.Sprintf(format, args...)}
}

// Reason returns the text without the answer's word.
func (c Claim) Reason() string {
	_, reason, _ := strings.Cut(c.Text, ". ")
	return reason
}

// Writes says whether the master commits its clients' writes now. The answer yes needs fresh reports from a majority of the watchers, a
// recent status probe, and a committed write probe where there are some.
func (p *Assessment) Writes() Claim {
	master, m := p.master.Name, p.seen[p.master.Name]
	if m == nil {
		return Claimf(No, "The product has no master.")
	}
	if p.Chain.Standby() {
		return p.writesAtPeer()
	}
	if f, blind := tooFewViews(p); blind {
		return Claimf(Unknown, "Only %s.", f.why)
	}
	for _, s := range p.Chain.Servers {
		if other := p.seen[s.Name]; other != m && s.Standing != Maintenance && other.hasRecentFacts() && other.facts.Open() &&
			(s.Standing == In || p.masterFacts() == nil) {
			return Claimf(Unknown, "%s is writable, but %s is the master.", s.Name, master)
		}
	}
	if !m.up() || p.masterMissed() {
		return p.writesAtSilentMaster()
	}
	if p.CommitsHang() != "" {
		return Claimf(No, "Commits hang at %s.", master)
	}
	if p.Overloaded() != "" {
		return Claimf(No, "Writes at %s wait behind other statements.", master)
	}
	if m.facts == nil || m.factsAge > maxProbeAge {
		return Claimf(Unknown, "Master %s answers, but it has no recent status probe.", master)
	}
	return p.writesByFacts(m.facts)
}

// writesAtPeer says whether writes work for the applications of a standby. Whether commits finish, only the peer knows.
func (p *Assessment) writesAtPeer() Claim {
	site := p.Chain.Site
	if writer, writes := site.Writer(p.Peer); writes {
		return Claimf(Yes, "They go to %s, where %s is writable.", site.Peer, writer.Addr)
	}
	if site.WhyPeerMayWrite(p.Peer) == "" || p.Peer.Master().Answers() && !p.Peer.Master().Writable {
		return Claimf(No, "Site %s and %s are both read-only.", site.Name, site.Peer)
	}
	return Claimf(Unknown, "Site %s does not write, and %s.", site.Name, site.WhyNoMaster(p.Peer))
}

// writesAtSilentMaster says whether writes work at a master that most watchers cannot query. Its clients may still reach it.
func (p *Assessment) writesAtSilentMaster() Claim {
	m := p.seen[p.master.Name]
	_, _, dead := p.masterDeath()
	_, alone := p.deadUnconfirmed()
	switch {
	case dead:
		return Claimf(No, "Master %s answers neither the watchers nor its replicas.", p.master.Name)
	case alone && p.masterRefused():
		return Claimf(No, "Master %s refuses connections.", p.master.Name)
	case m.offline > 0:
		return Claimf(No, "Master %s is in offline mode.", p.master.Name)
	}
	return Claimf(Unknown, "Master %s is %s. Its clients may still reach it.", p.master.Name, m.describeContacts(p.Watchers))
}

// writesByFacts says whether writes work at a master with these recent facts.
func (p *Assessment) writesByFacts(f *Facts) Claim {
	master := p.master.Name
	waits, beat := f.Source.On && !p.Chain.Alone(), p.beatFailure()
	const readLock = "The global read lock at %s is held or requested by %s."
	switch {
	case f.Offline:
		return Claimf(No, "Master %s is in offline mode.", master)
	case !f.Open():
		return Claimf(No, "Master %s is read-only.", master)
	case f.WritesHeldBy != "":
		return Claimf(No, readLock, master, beat.withAwaited(f.WritesHeldBy))
	case p.Stalled() >= stallTimeout, f.HangingCommits > 0 && f.Source.Waiting > 0, waits && f.Source.Clients < max(f.Source.Acks, 1):
		return Claimf(No, "Commits at %s wait for an acknowledgement.", master)
	case beat.Global != "":
		return Claimf(No, readLock, master, beat.withAwaited(beat.Global))
	case p.Stalled() > 0, waits && !p.enoughAckersAnswer(f):
		return Claimf(Unknown, "Master %s is writable, but its commits may wait for an acknowledgement.", master)
	case f.ConnectionsFull, f.LoginsHeldBy != "":
		return Claimf(Unknown, "Master %s is writable, but new clients cannot log in.", master)
	case p.LostData():
		return Claimf(Unknown, "Master %s is writable, but it has lost data.", master)
	case beat.Table != "":
		return Claimf(Unknown, "Master %s is writable, but %s has locked the table of the write probes.", master, beat.Table)
	case beat.Error != "":
		return Claimf(Unknown, "Master %s is writable, but no write probe commits (%s).", master, beat.Error)
	case p.noBeatCommitted():
		return Claimf(Unknown, "Master %s is writable, but no write probe has just committed.", master)
	case !p.Published:
		return Claimf(Yes, "%s is the master. The published config is not up to date yet.", master)
	}
	return Claimf(Yes, "%s is the master.", master)
}

// enoughAckersAnswer reports whether enough ackers answer and keep up. The master's own count of semi-sync clients is not used: it includes
// one that is far behind, or that froze while nobody wrote.
func (p *Assessment) enoughAckersAnswer(master *Facts) bool {
	able := 0
	for _, s := range p.seen {
		if s.up() && s.facts != nil && s.facts.ReplicaSemiSync && p.sourceOf(s.facts) == p.byName(p.master.Name) && s.facts.Link.IO == On &&
			!p.isFarBehind(s) {
			able++
		}
	}
	return able >= max(master.Source.Acks, 1)
}

// TroubleFor returns how long the master has been unreachable, made read-only by an operator, or unable to commit. Otherwise it is 0.
func (p *Assessment) TroubleFor() Duration {
	m := p.seen[p.master.Name]
	if m == nil {
		return 0
	}
	return slices.Max([]Duration{m.unanswered, m.stalled, m.hanging, m.byHand, p.overload().For})
}

// TooFewViews reports whether less than a majority of the watchers have a fresh view of the master.
func (p *Assessment) TooFewViews() bool {
	if p.seen[p.master.Name] == nil {
		return true
	}
	_, blind := tooFewViews(p)
	return blind
}
