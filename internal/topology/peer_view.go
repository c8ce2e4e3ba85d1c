package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Signal is what a site's leader tells the peer, by a named lock that it holds at its own master. So it also shows which host is the
// master. No signal gives the right to write: only the baton does. The values are a wire format.
type Signal string

// The signals. The first four are those of the writing site.
const (
	SignalWrites  Signal = "writes"
	SignalForked  Signal = "forked"  // it writes, and the peer is not known to have its Site.Base
	SignalCloses  Signal = "closes"  // it is about to change its master: the peer's proxies should hold new connections
	SignalOffers  Signal = "offers"  // likewise, and the peer is to take over
	SignalStandby Signal = "standby" // it does not write, and could not take over now
	SignalBurns   Signal = "burns"   // likewise, for it answers an offer by taking GTIDs out of use
	SignalReady   Signal = "ready"   // it could take over
	SignalHolds   Signal = "holds"   // it is ready, and its proxies hold new connections
	SignalTests   Signal = "tests"   // it is in an exercise: its master may be writable, and has test data
)

// Signals lists all signals. Where a host shows several, as after a change of leader, the first counts.
var Signals = []Signal{SignalTests, SignalOffers, SignalCloses, SignalForked, SignalWrites, SignalStandby, SignalBurns, SignalHolds,
	SignalReady}

// WritingSignal returns the signal of a site that writes, and announces no change.
func (s *Site) WritingSignal() Signal {
	if s.Errants().Base().Empty() {
		return SignalWrites
	}
	return SignalForked
}

// Ready reports whether the site that gives the signal could take over.
func (s Signal) Ready() bool { return s == SignalReady || s == SignalHolds }

// Yields reports whether the site that gives the signal has no right to write, by its own journal.
func (s Signal) Yields() bool {
	return s == SignalStandby || s == SignalBurns || s == SignalTests || s.Ready()
}

// PeerFacts is what one query reads at a host of the peer. It needs no privilege.
type PeerFacts struct {
	UUID     string `json:"uuid"`
	ServerID uint32 `json:"serverId"`
	Version  string `json:"version"`
	// Writable is true if read_only is off.
	Writable bool `json:"writable,omitempty"`
	// SourceSemiSync and ReplicaSemiSync are true if semi-sync is enabled on that side.
	SourceSemiSync  bool        `json:"semiSyncSource,omitempty"`
	ReplicaSemiSync bool        `json:"semiSyncReplica,omitempty"`
	Executed        gtidset.Set `json:"executed"`
	Purged          gtidset.Set `json:"purged,omitzero"`
	Signal          Signal      `json:"signal,omitempty"`
}

// PeerHost is what the leader knows of one host of the peer.
type PeerHost struct {
	Addr string `json:"addr"`
	// Error is why the latest query failed, or "". It never holds a secret.
	Error string `json:"error,omitempty"`
	// PeerFacts is the latest answer, and zero if there never was one. Age is the time since its query was sent.
	PeerFacts
	Age Duration `json:"age"`
}

// maxPeerAge is the age above which an answer of the peer says nothing about the present.
const maxPeerAge = Duration(3 * time.Second)

// Answers reports whether the host's facts are current.
func (h PeerHost) Answers() bool { return h.Error == "" && h.UUID != "" && h.Age <= maxPeerAge }

// ErrantOver returns the host's transactions that its master lacks, except those that this site holds already.
func (h PeerHost) ErrantOver(master PeerHost, held gtidset.Set) gtidset.Set {
	return WithoutBatons(h.Executed.WithoutServer(master.UUID).Minus(master.Executed).Minus(held))
}

// PeerView has an entry for each host of the peer, in the order of Peer.Hosts.
type PeerView []PeerHost

// Answering returns the hosts whose facts are current.
func (v PeerView) Answering() PeerView { return v.where(PeerHost.Answers) }

// where returns the hosts that answer and pass the test.
func (v PeerView) where(test func(PeerHost) bool) PeerView {
	return slices.DeleteFunc(slices.Clone(v), func(h PeerHost) bool { return !h.Answers() || !test(h) })
}

// Writable returns the hosts that answer as writable, except for tests.
func (v PeerView) Writable() PeerView {
	return v.where(func(h PeerHost) bool { return h.Writable && h.Signal != SignalTests })
}

// Master returns the host at which the peer's leader signals. It is zero if that is not one host.
func (v PeerView) Master() PeerHost {
	if all := v.where(func(h PeerHost) bool { return h.Signal != "" }); len(all) == 1 {
		return all[0]
	}
	return PeerHost{}
}

// Executed returns all that the hosts were last seen to have.
func (v PeerView) Executed() (all gtidset.Set) {
	for _, h := range v {
		all = all.Union(h.Executed)
	}
	return all
}

// Silence names the hosts that do not answer, each with the reason. It is empty if all answer.
func (v PeerView) Silence() string {
	var all []string
	for _, h := range v {
		if !h.Answers() {
			all = append(all, fmt.Sprintf("%s (%s)", h.Addr, cmp.Or(h.Error, "no answer yet")))
		}
	}
	return strings.Join(all, ", ")
}

// Writer returns the peer's writable master. At a peer that failoverd manages, a writable host may be a former master or somebody's
// mistake. So its leader must confirm it, or have done so before.
func (s *Site) Writer(v PeerView) (PeerHost, bool) {
	all := v.Writable()
	if !s.Peer.Foreign() {
		leaderless := len(v.where(func(h PeerHost) bool { return h.Signal != "" })) == 0
		all = all.where(func(h PeerHost) bool {
			return h.Signal != "" && !h.Signal.Yields() || leaderless && s.FarWriter == FarWriter{h.Addr, h.UUID}
		})
	}
	if len(all) != 1 {
		return PeerHost{}, false
	}
	return all[0], true
}

// MasterOf returns the peer's master, whether or not it is writable. That of a foreign peer is the host that was last seen to write.
func (s *Site) MasterOf(v PeerView) PeerHost {
	if !s.Peer.Foreign() {
		return v.Master()
	}
	if writer, writes := s.Writer(v); writes {
		return writer
	}
	if last := v.where(func(h PeerHost) bool { return h.Addr == s.FarWriter.Addr }); len(last) > 0 && len(v.Writable()) == 0 {
		return last[0]
	}
	return PeerHost{}
}

// writerOrMaster returns the host against which the peer's errant transactions are judged. A peer without a leader has only a writer.
func (s *Site) writerOrMaster(v PeerView) PeerHost {
	if writer, writes := s.Writer(v); writes {
		return writer
	}
	return s.MasterOf(v)
}

// WhyNoMaster says why the peer's master is not known.
func (s *Site) WhyNoMaster(v PeerView) string {
	switch silent := v.Silence(); {
	case len(v.Answering()) == 0:
		return fmt.Sprintf("%s does not answer: %s", s.Peer, silent)
	case v.Master().Signal == SignalTests:
		return fmt.Sprintf("%s is in an exercise", s.Peer)
	case silent != "":
		return fmt.Sprintf("the master of %s is not among the hosts that answer. No answer came from %s", s.Peer, silent)
	case s.Peer.Foreign():
		return fmt.Sprintf("%d hosts of the peer are writable", len(v.Writable()))
	case v.Master().Answers():
		return fmt.Sprintf("master %s of %s takes no writes", v.Master().Addr, s.Peer)
	}
	return fmt.Sprintf("the watchers of %s name none of its hosts as the master: they have no leader, or \"failoverd peer set\" "+
		"was not run there with that name, or the list of hosts here lacks their master", s.Peer)
}

// errantAt returns the transactions that bar an acker of the peer from feeding this site. While the peer's master is not known, the hosts
// that last had semi-sync on stand in for it. Their facts may be old, so only the acker's own transactions count then.
func (s *Site) errantAt(v PeerView, acker PeerHost, held gtidset.Set) gtidset.Set {
	if master := s.writerOrMaster(v); master.Answers() {
		return acker.ErrantOver(master, held)
	}
	masters := slices.DeleteFunc(slices.Clone(v), func(h PeerHost) bool { return !h.SourceSemiSync })
	if len(masters) == 0 {
		return gtidset.Set{}
	}
	return acker.Executed.OfServer(acker.UUID).Minus(masters.Executed()).Minus(held)
}

// SafeSources returns the hosts of the peer that hold nothing which a failover there may take back: its ackers, or else a master that
// is seen without semi-sync. held is what this site's master has.
func (s *Site) SafeSources(v PeerView, held gtidset.Set) PeerView {
	writer, writes := s.Writer(v)
	master := s.MasterOf(v)
	safe := v.where(func(h PeerHost) bool {
		// Other failover tools leave both sides of semi-sync on at every server.
		replica := !h.SourceSemiSync || s.Peer.Foreign() && master.Answers() && h.Addr != master.Addr
		return !h.Writable && h.ReplicaSemiSync && replica && s.errantAt(v, h, held).Empty() // a quarantined server may acknowledge too
	})
	switch {
	case master.Signal == SignalTests:
		return nil
	case writes && !writer.SourceSemiSync:
		return append(safe, writer)
	case master.Signal == SignalOffers && !master.SourceSemiSync: // it has closed, and waits for this site to have everything
		return append(safe, master)
	case master.Signal.Yields() && !master.Writable && !master.SourceSemiSync && !held.Contains(master.Executed):
		return append(safe, master) // only for as long as it has more: it may be about to open
	case s.Peer.Foreign() && master.Answers() && !master.SourceSemiSync: // a person has closed it
		return append(safe, master)
	}
	return safe
}

// WhyNoSafeSource says why SafeSources is empty.
func (s *Site) WhyNoSafeSource(product string, v PeerView, held gtidset.Set) string {
	master := s.writerOrMaster(v)
	for _, h := range v.Answering() {
		if set := h.ErrantOver(master, held); master.SourceSemiSync && h.ReplicaSemiSync && !set.Empty() {
			why := fmt.Sprintf("master %s has semi-sync on, and its acker %s has errant transactions: %s", master.Addr, h.Addr, set)
			if s.Peer.Foreign() {
				why += ". If they changed nothing, commit an empty transaction for each at the master. Else rebuild that acker"
			}
			return why
		}
	}
	if why := s.WhyAckerUnproved(product, v, held); why != "" {
		return s.WhyNoMaster(v) + ". " + why
	}
	if _, writes := s.Writer(v); !writes {
		return s.WhyNoMaster(v)
	}
	why := fmt.Sprintf("master %s has semi-sync on, and no listed host answers as its acker: a failover there could take back what the "+
		"others have", master.Addr)
	if silent := v.Silence(); silent != "" {
		why += ". No answer came from " + silent
	}
	return why
}

// WhyAckerUnproved describes an acker that is barred while the peer's master is not known, or returns "". That master may have got the
// transactions after its last answer, so a person must decide.
func (s *Site) WhyAckerUnproved(product string, v PeerView, held gtidset.Set) string {
	for _, h := range v.where(func(h PeerHost) bool { return h.ReplicaSemiSync && !h.Writable }) {
		if set := s.errantAt(v, h, held); !set.Empty() && !s.writerOrMaster(v).Answers() {
			return fmt.Sprintf("%s is no source, for its master was not seen to have its transactions %s. To be fed from it anyway, run "+
				"\"%s\". Then run \"%s\" before a forced failover, which looks for a second writer only among the listed hosts",
				h.Addr, set, s.PeerSetCommand(product, h.Addr), s.PeerSetCommand(product, s.Peer.Hosts...))
		}
	}
	return ""
}

// PeerSetCommand returns the command line that changes the peer's hosts, and keeps its name and CA.
func (s *Site) PeerSetCommand(product string, hosts ...string) string {
	command := fmt.Sprintf("failoverd peer set %s --site %s ", product, s.Name)
	if s.Peer.CA != "" {
		command += "--peer-ca '" + strings.ReplaceAll(s.Peer.CA, "'", `'\''`) + "' "
	}
	if !s.Peer.Foreign() {
		command += s.Peer.Name + "="
	}
	return command + strings.Join(hosts, ",")
}

// SkipSQL returns what the hosts of a foreign peer must run before it replicates from this site, or "". They would otherwise execute this
// site's harmless transactions after newer writes: see Site.Base.
func (s *Site) SkipSQL(v PeerView) string {
	var all []string
	for _, h := range v {
		if set := s.Errants().Harmless().Minus(h.Executed); h.UUID != "" && !set.Empty() {
			all = append(all, fmt.Sprintf("at %s: SET GLOBAL gtid_purged = '+%s'", h.Addr, set))
		}
	}
	return strings.Join(all, ", and ")
}

// Overtaken reports whether the highest baton takes the right to write from this site. own is what its own servers have.
func (s *Site) Overtaken(v PeerView, own gtidset.Set) (Baton, bool) {
	highest := s.Baton.Highest(own).Highest(v.Executed())
	return highest, s.Role == SiteWriting && highest.Above(s.Baton) && !highest.Names(s.Name)
}

// WhyNotOpen says why the master of a site that writes by its journal must stay read-only, or returns "".
func (s *Site) WhyNotOpen(v PeerView, own gtidset.Set) string {
	if baton, lost := s.Overtaken(v, own); lost {
		return fmt.Sprintf("%s has taken over with term %d", s.Peer, baton.Term)
	}
	if why := s.WhyPeerMayWrite(v); s.Unconfirmed && why != "" {
		return "the watchers' data was recovered and may have forgotten a switch of sites, and " + why
	}
	return ""
}

// WhyPeerMayWrite returns "" only if the peer has answered that it is closed and stays so.
func (s *Site) WhyPeerMayWrite(v PeerView) string {
	switch writable := v.Writable(); {
	case len(writable) > 0:
		return fmt.Sprintf("%s of %s is writable", writable[0].Addr, s.Peer)
	case s.Peer.Foreign() && (len(v) == 0 || v.Silence() != ""):
		return "the peer may be writable at " + v.Silence()
	case s.Peer.Foreign() || v.Master().Signal.Yields():
		return ""
	case v.Master().Answers():
		return fmt.Sprintf("%s has not handed over", s.Peer)
	}
	return s.WhyNoMaster(v)
}

// WhyNotTake says why a master that holds this set may not be opened for the baton, or returns "". A baton alone is not enough: a site
// that was seeded from a backup is fed old ones.
func (s *Site) WhyNotTake(v PeerView, held gtidset.Set, baton Baton) string {
	if highest := s.Baton.Highest(held).Highest(v.Executed()); highest != baton {
		return fmt.Sprintf("term %d is not the highest: there is term %d", baton.Term, highest.Term)
	}
	if why := s.WhyPeerMayWrite(v); why != "" {
		return why
	}
	for _, h := range v.Answering() {
		if more := h.Executed.Minus(held); !more.Empty() {
			return fmt.Sprintf("%s of %s has %s that this site lacks: %s", h.Addr, s.Peer, Transactions(more.Count()), more)
		}
	}
	return ""
}
