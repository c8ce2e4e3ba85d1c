package sites

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	shareTimeout = 5 * time.Second
	// rewriteAfter is how long a record that was written may take to show at this site's master.
	rewriteAfter = 30 * time.Second
)

// share stores this site's record at the writing master, and learns the peer's from this site's data.
func (p *product) share(ctx context.Context, seen *topology.Assessment) error {
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	master, _ := seen.Chain.At(topology.Master)
	p.connect(seen.Chain, master)
	return cmp.Or(p.tell(ctx, seen), p.learn(ctx, seen))
}

func (p *product) tell(ctx context.Context, seen *topology.Assessment) error {
	chain, site := seen.Chain, seen.Chain.Site
	text, err := json.Marshal(chain.Record(p.CA()))
	if err != nil {
		return err
	}
	record := string(text)
	stored, err := p.master.ReadRecord(ctx, site.Name)
	switch {
	case err != nil:
		return err
	case stored == record:
		p.written = ""
		return p.master.Vouch(ctx, record)
	case seen.Writes().Answer != topology.Yes, p.written == record && time.Since(p.writtenAt) < rewriteAfter:
		return nil
	}
	writer := p.master
	if far, _ := site.Writer(seen.Peer); chain.Standby() {
		writer = p.Dial(chain, topology.PeerServer(far.Addr))
		defer writer.Close()
	}
	if err = writer.WriteRecord(ctx, site.Name, record); err == nil || ctx.Err() != nil { // a commit that waits keeps its session
		p.written, p.writtenAt = record, time.Now()
	}
	return err
}

func (p *product) learn(ctx context.Context, seen *topology.Assessment) error {
	chain, site := seen.Chain, seen.Chain.Site
	text, err := p.master.ReadRecord(ctx, site.Peer.Name)
	if err != nil {
		return err
	}
	var record topology.SiteRecord
	if json.Unmarshal([]byte(text), &record) != nil {
		return fmt.Errorf("%s has no row in failoverd.sites. Its status says what is missing", site.Peer)
	}
	if events := record.EventsFor(site); chain.Standby() && events != nil {
		err = p.storeDisabledEvents(ctx, chain, events)
	}
	kept, added := record.HostsFor(seen.Peer)
	newHosts, newCA := len(added) > 0 || len(kept) < len(seen.Peer), record.CA != "" && record.CA != site.PeerCA
	if err != nil || !newHosts && !newCA {
		return err
	}
	if vouched, err := p.isVouchedFor(ctx, seen, text); err != nil || !vouched {
		return err
	}
	if newCA {
		return p.propose(ctx, journal.Command{PeerFound: &journal.SetPeerFindings{Product: chain.Product, Epoch: chain.Epoch, CA: record.CA}})
	}
	if far := seen.Peer.Master(); !p.isDirect(ctx, far, record) {
		if len(record.Hosts) == len(seen.Peer) { // one of them is only silent
			return nil
		}
		return fmt.Errorf("%s knows %s by another address, so list its %d hosts with \"failoverd peer set\"", site.Peer, far.Addr,
			len(record.Hosts))
	}
	next := &topology.Site{Name: site.Name, Peer: site.Peer, Role: site.Role, Baton: site.Baton}
	next.Peer.Hosts = slices.Concat(kept, added)
	if now := p.Watcher.State().Products[chain.Product]; now == nil || now.Chain.Site == nil {
		return nil
	}
	if err := next.Validate(chain.Servers); err != nil {
		return err
	}
	return p.propose(ctx, journal.Command{Peer: &journal.SetPeer{Product: chain.Product, Site: next}})
}

// isVouchedFor reports whether the peer's leader stands behind a record. The hosts get failoverd's passwords, and an application with
// global privileges can write the table and take any lock. So a host that is already trusted must say who holds the record's lock.
func (p *product) isVouchedFor(ctx context.Context, seen *topology.Assessment, record string) (bool, error) {
	far, site := seen.Peer.Master(), seen.Chain.Site
	if !far.Answers() {
		return false, nil
	}
	at := p.Dial(seen.Chain, topology.PeerServer(far.Addr))
	defer at.Close()
	account, own, err := at.Voucher(ctx, record)
	if err != nil || account == "" {
		return false, err
	}
	stem := strings.TrimSuffix(own, "_"+site.Name)
	if account != stem && account != stem+"_"+site.Peer.Name && !strings.HasPrefix(account, "failoverd_probe") {
		return false, fmt.Errorf("the row of %s is from the account %q, which is not named like its probe account", site.Peer, account)
	}
	return true, nil
}

// isDirect reports whether this site reaches a host at the address that its own site has for it. Behind NAT, the addresses of a record
// may lead to other machines.
func (p *product) isDirect(ctx context.Context, h topology.PeerHost, record topology.SiteRecord) bool {
	for addr, uuid := range record.Hosts {
		if ours, theirs := topology.PeerServer(h.Addr), topology.PeerServer(addr); uuid == h.UUID && ours.Port == theirs.Port {
			here, _ := p.Resolve(ctx, ours.Host) // a name that does not resolve here is of no use
			there, _ := p.Resolve(ctx, theirs.Host)
			return slices.ContainsFunc(here, func(ip string) bool { return slices.Contains(there, ip) })
		}
	}
	return false
}
