package topology

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"path"
	"slices"
	"strconv"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Site is the state of a product that also runs at another site, its peer. It is in the journal, and never in the inventory: an old
// file must not promote a site. A Site is only ever replaced whole.
type Site struct {
	Name string   `json:"name"`
	Peer Peer     `json:"peer"`
	Role SiteRole `json:"role"`
	// Baton is the highest one that this site has acted on. Only a higher one changes its role.
	Baton Baton `json:"baton,omitzero"`
	// Gave is true if this site has handed over: it commits Baton at a master that holds Shared.
	Gave bool `json:"gave,omitempty"`
	// Shared is what the peer had executed when this site became its standby.
	Shared gtidset.Set `json:"shared,omitzero"`
	// Surplus are the master's transactions that change data, and that the peer was seen to lack. Harmless are those that change none.
	Surplus  gtidset.Set `json:"surplus,omitzero"`
	Harmless gtidset.Set `json:"harmless,omitzero"`
	// Unread are transactions in the feed's relay log that the peer was seen to lack. They are read when they are executed, even if the peer
	// has committed empty transactions under their GTIDs by then. So are the GTIDs of Own that the master has lost.
	Unread gtidset.Set `json:"unread,omitzero"`
	// Own are the GTIDs that a standby's servers were seen to have executed under their own UUIDs, each since it was last cloned.
	Own gtidset.Set `json:"own,omitzero"`
	// Base is what this site had at a forced failover, until the peer is seen to have all of it. The rest would reach the
	// peer after newer writes, and even the TRUNCATE of a MEMORY table would then remove rows.
	Base gtidset.Set `json:"base,omitzero"`
	// Opening is true from when the site takes over until its master is writable. Until then FarWriter stays published.
	Opening bool `json:"opening,omitempty"`
	// Unconfirmed is true after a recovery of the journal, which may have forgotten a hand-over. No master is opened until the peer has
	// answered as the standby.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Exercise is true while the master may hold test data. The role is SiteFenced meanwhile.
	Exercise bool `json:"exercise,omitempty"`
	// Late is what a foreign peer has committed since this site took over.
	Late LateWrites `json:"late,omitzero"`
	// LogFilter describes a binary log filter that a standby has seen at a host which feeds it. The rows that it has left out stay missing
	// when it is removed, so this lasts until the peer is cloned again.
	LogFilter string `json:"logFilter,omitempty"`
	// MemoryTables has the quoted names of some MEMORY tables of a standby's master.
	MemoryTables []string `json:"memoryTables,omitempty"`
	// PeerCA is the CA of the peer's servers, as PEM. Enrolled hosts keep it in a file, which Peer.CA may name.
	PeerCA string `json:"peerCA,omitempty"`
	// FarWriter is the peer's master, which a site publishes while it does not write itself.
	FarWriter FarWriter `json:"farWriter,omitzero"`
	// PeerUUIDs are the server_uuids of the peer's hosts, by address. Their feed is no outside replica.
	PeerUUIDs map[string]string `json:"peerUuids,omitempty"`
}

// LateWrites are the writes of a foreign peer after a cut-over.
type LateWrites struct {
	// Host has the first of them, which First describes. Both are empty if there is none, or a person has dealt with them.
	Host  string `json:"host,omitempty"`
	First string `json:"first,omitempty"`
	// Read are the peer's transactions that were looked at.
	Read gtidset.Set `json:"read,omitzero"`
}

// SiteRole says whether a site may write. The values are a wire format.
type SiteRole string

// The roles of a site.
const (
	SiteWriting SiteRole = "writing"
	SiteStandby SiteRole = "standby" // it is read-only, and its master is fed by the peer
	SiteFenced  SiteRole = "fenced"  // it is read-only and not fed, for it may have transactions that the peer lacks
)

// Peer is the other site of a product.
type Peer struct {
	// Name is empty for a foreign peer: one that failoverd does not manage, such as RDS.
	Name string `json:"name,omitempty"`
	// Hosts are its MySQL servers, as host:port.
	Hosts []string `json:"hosts"`
	// CA is the path, on every host of this site, of the authority of their certificates. Without it, connections to them are encrypted
	// but not verified.
	CA string `json:"ca,omitempty"`
}

// AnyPeer stands for the peer where a site's name is asked for, as a foreign peer has none.
const AnyPeer = "peer"

// Foreign reports whether failoverd does not manage the peer.
func (p Peer) Foreign() bool { return p.Name == "" }

// String returns "site us", or "the peer".
func (p Peer) String() string {
	if p.Foreign() {
		return "the peer"
	}
	return "site " + p.Name
}

// FarWriter is the writable master of the peer.
type FarWriter struct {
	Addr string `json:"addr"`
	UUID string `json:"uuid"`
}

// PeerServer returns a host of the peer, given as host:port, in the form of a chain's server.
func PeerServer(addr string) Server {
	host, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	return Server{Name: addr, Host: host, Port: number}
}

// Validate checks the names and addresses that a person gave. own are the servers of this site.
func (s Site) Validate(own []Server) error {
	for _, name := range []string{s.Name, cmp.Or(s.Peer.Name, s.Name)} {
		if !IsName(name) || name == AnyPeer {
			return fmt.Errorf("%q cannot name a site: use letters, digits, _, . and -, and not the word %q", name, AnyPeer)
		}
	}
	switch {
	case s.Name == s.Peer.Name:
		return fmt.Errorf("both sites are named %s", s.Name)
	case s.Peer.CA != "" && !path.IsAbs(s.Peer.CA):
		return fmt.Errorf("the path of the peer's CA, %q, is not absolute", s.Peer.CA)
	case len(s.Peer.Hosts) == 0:
		return errors.New("the peer has no hosts")
	}
	for i, addr := range s.Peer.Hosts {
		switch server := PeerServer(addr); {
		case !isHost(server.Host) || server.Port < 1 || server.Port > math.MaxUint16 || server.Addr() != addr:
			return fmt.Errorf("the peer's host %q is not HOST:PORT", addr)
		case slices.Contains(s.Peer.Hosts[:i], addr):
			return fmt.Errorf("the peer's host %s is given twice", addr)
		case slices.ContainsFunc(own, func(s Server) bool { return s.Addr() == addr }):
			return fmt.Errorf("%s is a server of this site, and cannot be a host of its peer", addr)
		}
	}
	return nil
}

// UpdateSite changes a copy of the chain's Site, so that concurrent readers are not affected.
func (c *Chain) UpdateSite(change func(*Site)) {
	site := *c.Site
	change(&site)
	c.Site = &site
}

// Standby reports whether the chain must take no writes, because its site is the standby or fenced.
func (c Chain) Standby() bool { return c.Site != nil && c.Site.Role != SiteWriting }

// InExercise reports whether the site's master may hold test data. It is false for nil.
func (s *Site) InExercise() bool { return s != nil && s.Exercise }

// HasRole reports whether the product has a peer, and this site has that role.
func (c Chain) HasRole(role SiteRole) bool { return c.Site != nil && c.Site.Role == role }

// Serves reports whether a master with these facts does its job: it is writable or, at a standby, not in offline mode.
func (c Chain) Serves(master Facts) bool { return master.Open() || c.Standby() && !master.Offline }

// InForce returns the policy that holds now. Policy is the one that was configured, and holds while the site writes.
func (c Chain) InForce() Policy {
	if c.Site == nil {
		return c.Policy
	}
	return c.Site.restrict(c.Policy)
}

// restrict returns the policy for the site's role. A standby acknowledges nothing and commits nothing of its own, and the peer resends
// what a failover drops. A fenced site replaces no data unasked.
func (s *Site) restrict(p Policy) Policy {
	if s.Role == SiteWriting {
		return p
	}
	p.Durability, p.WriteProbe, p.MaxApplyLag, p.MaxLoss = Async, 0, 0, math.MaxInt64
	if s.Role == SiteFenced && p.Rebuild == RebuildAuto {
		p.Rebuild = RebuildAsk
	}
	return p
}

// Writing returns the chain as it would be if its site wrote.
func (c Chain) Writing() Chain {
	site := *c.Site
	site.Role, c.Site = SiteWriting, &site
	return c
}

// isPeerFeed reports whether a connected replica is the feed of a peer that failoverd manages. One that acknowledges is none.
func (c Chain) isPeerFeed(r Replica) bool {
	if c.Site == nil || c.Site.Peer.Foreign() || r.SemiSync {
		return false
	}
	for _, uuid := range c.Site.PeerUUIDs {
		if uuid == r.UUID {
			return true
		}
	}
	return false
}
