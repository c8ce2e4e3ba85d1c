package hosts

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
)

// hostList is a list of hosts with one record for each machine.
type hostList []journal.HostRecord

// allHosts returns all known hosts: the journal's records, plus those known only from tokens, the Raft cluster or the inventory. So it
// includes hosts that have not contacted a watcher since an upgrade, and hosts that were set up by hand.
func allHosts(state *journal.State, watchers []api.Watcher) hostList {
	hosts := hostList(slices.Clone(state.Hosts))
	for _, token := range state.Tokens {
		if token.Host != nil && !token.Revoked {
			hosts.mergeActive(hostOfToken(token))
		}
	}
	for _, w := range watchers {
		address, _, _ := net.SplitHostPort(w.Raft) // Raft has accepted it
		hosts.mergeActive(journal.HostRecord{Name: w.ID, Address: address, Roles: []journal.HostRole{journal.WatcherHost}})
	}
	for _, product := range state.Names() {
		for _, server := range state.Products[product].Chain.Servers {
			hosts.merge(hostOfServer(product, server)) // the entry of a removed host waits for its replacement
		}
	}
	return hosts
}

// merge merges part, a partial host record, into the record of the same machine, or appends it. It returns the resulting record.
func (l *hostList) merge(part journal.HostRecord) *journal.HostRecord {
	at := slices.IndexFunc(*l, part.SameMachine)
	if at < 0 {
		at, *l = len(*l), append(*l, journal.HostRecord{})
	}
	(*l)[at] = (*l)[at].With(part)
	return &(*l)[at]
}

// mergeActive merges part, a partial host record, into the list as a host in use: it first drops any record of the same machine that is
// marked as removed.
func (l *hostList) mergeActive(part journal.HostRecord) *journal.HostRecord {
	*l = slices.DeleteFunc(*l, func(h journal.HostRecord) bool { return !h.Removed.IsZero() && h.SameMachine(part) })
	return l.merge(part)
}

// find returns the host that a person means by NAME or NAME@ADDRESS.
func (l hostList) find(name string) (journal.HostRecord, error) {
	found := slices.DeleteFunc(slices.Clone(l), func(h journal.HostRecord) bool { return h.Name != name && h.Name+"@"+h.Address != name })
	if living := slices.DeleteFunc(slices.Clone(found), func(h journal.HostRecord) bool { return !h.Removed.IsZero() }); len(living) > 0 {
		found = living
	}
	switch len(found) {
	case 0:
		return journal.HostRecord{}, api.Errorf(api.NotFound, "there is no host %q", printable.Name(name)).
			WithHelp("\"failoverd host ls\" lists them")
	case 1:
		return found[0], nil
	}
	var names []string
	for _, h := range found {
		names = append(names, h.Name+"@"+h.Address)
	}
	return journal.HostRecord{}, api.Errorf(api.Refused, "%d hosts have the name %s", len(found), name).
		WithHelp("give one of %s", strings.Join(names, ", "))
}

// hostOfToken returns the record of the host that has enrolled with the token.
func hostOfToken(token journal.Token) journal.HostRecord {
	used := token.Host
	host := journal.HostRecord{Name: used.Name, Address: used.Address, Roles: used.Roles}
	for _, role := range slices.Sorted(maps.Keys(used.Keys)) {
		products := api.CertificateFor(role, token.Product, used.Name, used.Address).Products
		host = host.With(journal.HostRecord{Name: used.Name, Products: products,
			Certificates: []journal.Credential{{Role: role, Name: used.Name, Products: products, Key: used.Keys[role], Since: used.At}}})
	}
	return host
}

// hostOfServer returns a host record for the machine that runs a MySQL server of the inventory.
func hostOfServer(product string, server topology.Server) journal.HostRecord {
	role := journal.DatabaseHost
	if server.Seat == topology.Dump {
		role = journal.DumpHost
	}
	return journal.HostRecord{Name: server.Name, Address: server.Host, Roles: []journal.HostRole{role}, Products: []string{product}}
}

// hostOfCertificate returns a host record, without an address, for the machine that owns the certificate.
func hostOfCertificate(id pki.Identity) journal.HostRecord {
	roles := map[string][]journal.HostRole{pki.RoleWatcher: {journal.WatcherHost}, pki.RoleGuard: {journal.DatabaseHost},
		pki.RoleDump: {journal.DumpHost}, pki.RoleFollower: {journal.WebHost}}
	return journal.HostRecord{Name: id.Name, Roles: roles[id.Role], Products: id.Products,
		Certificates: []journal.Credential{requests.CredentialOf(id)}}
}

// maxHostCertificates limits the certificates in one host record, as many web servers may share a name. A revocation by name covers the
// rest.
const maxHostCertificates = 32

// NoteHost updates the journal's record of the calling host with its certificate and its report, if anything is new.
func (s *Service) NoteHost(ctx context.Context, by requests.Caller, report api.HostReport) error {
	s.hostsMu.Lock()
	defer s.hostsMu.Unlock()
	state := s.watcher.State()
	if state.IsRevoked(requests.CredentialOf(by.Identity)) { // its host was removed while the request was on its way
		return nil
	}
	hosts, part := allHosts(state, s.cluster.Watchers()), hostOfCertificate(by.Identity)
	if !slices.ContainsFunc(hosts, part.SameMachine) {
		part.Address = by.From
	}
	isWatcher := by.Identity.Role == pki.RoleWatcher
	if o := report.Operator; isWatcher && o != nil && o.Role == pki.RoleOperator && isValidName(o.Name) && !state.IsRevoked(*o) {
		part.Certificates = append(part.Certificates, *o)
	}
	host := hosts.mergeActive(part)
	host.Address, host.Version = cmp.Or(host.Address, by.From), printable.Name(report.Version)
	if isWatcher {
		host.HasCAKey = report.HasCAKey
	}
	s.noteOriginal(host, by.Identity)
	host.Certificates = slices.DeleteFunc(host.Certificates, state.IsRevoked)
	if len(host.Certificates) > maxHostCertificates {
		return nil
	}
	return s.recordHost(ctx, by, *host)
}

// recordHost commits a host record to the journal, unless an equal one is there.
func (s *Service) recordHost(ctx context.Context, by requests.Caller, host journal.HostRecord) error {
	entry := journal.Command{Host: &host}
	if slices.ContainsFunc(s.watcher.State().Hosts, func(h journal.HostRecord) bool {
		return h.Name == host.Name && bytes.Equal(journal.Command{Host: &h}.Encode(), entry.Encode()) // equal times may differ in memory
	}) {
		return nil
	}
	return s.runner.Commit(ctx, by, entry)
}

// CertificateUse records when a client last presented a certificate to this watcher.
type CertificateUse struct {
	pki.Identity
	At time.Time
}

// List returns the hosts by name, with their unrevoked certificates. A removed host is listed while it waits for its replacement. contacts
// tells when each certificate was last presented to this watcher.
func (s *Service) List(contacts []CertificateUse) []api.HostInfo {
	state, watchers, now := s.watcher.State(), s.cluster.Watchers(), s.clock.Now()
	out := []api.HostInfo{}
	for _, host := range allHosts(state, watchers) {
		if !host.Removed.IsZero() && len(productsServedBy(state, host)) == 0 {
			continue
		}
		host.Certificates = slices.DeleteFunc(slices.Clone(host.Certificates), state.IsRevoked)
		info := api.HostInfo{HostRecord: host, LastContactMs: -1}
		heard := func(ms int64) {
			if ms >= 0 && (info.LastContactMs < 0 || ms < info.LastContactMs) {
				info.LastContactMs = ms
			}
		}
		for _, c := range contacts {
			if c.Name == host.Name && !pki.IsPersonRole(c.Role) && host.SameMachine(hostOfCertificate(c.Identity)) {
				heard(max(0, now.Sub(c.At).Milliseconds()))
			}
		}
		for _, w := range watchers {
			if mine := host.Has(journal.WatcherHost) && w.ID == host.Name; mine && w.ID == s.cluster.ID() {
				heard(0)
			} else if mine {
				heard(w.LastContactMs)
			}
		}
		out = append(out, info)
	}
	slices.SortFunc(out, func(a, b api.HostInfo) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Address, b.Address))
	})
	return out
}

// productsServedBy returns the products whose inventory has the host's MySQL server.
func productsServedBy(state *journal.State, host journal.HostRecord) []string {
	return slices.DeleteFunc(slices.Clone(host.Products), func(product string) bool {
		p := state.Products[product]
		return p == nil || placeOf(p.Chain, host.Name) < 0
	})
}

// placeOf returns the index of the named host's server in the chain, or -1.
func placeOf(chain topology.Chain, name string) int {
	return slices.IndexFunc(chain.Servers, func(s topology.Server) bool { return s.Name == name })
}
