package hosts_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/control/webservers"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// voters changes the members of a Backend.
type voters struct{ *apitest.Backend }

func (v voters) Remove(_ context.Context, id string) error {
	v.Members = slices.DeleteFunc(slices.Clone(v.Members), func(w api.Watcher) bool { return w.ID == id })
	return nil
}

func (v voters) Transfer(context.Context, string) error {
	v.Self, v.LeaderID = "db1", "db1"
	return nil
}

// newUpgraded returns an installation of 0.3.0 whose tokens are forgotten: db1 to db3 are watchers, db2 leads, and no host has a record.
func newUpgraded(t *testing.T) enrolling {
	e := newEnrolling(t)
	e.Self, e.LeaderID, e.Runs, e.Settles, e.Members = "db2", "db2", true, true, nil
	for _, s := range apitest.Shop("shop").Servers[:3] {
		e.Members = append(e.Members, api.Watcher{ID: s.Name, Raft: s.Host + ":7481", API: "https://" + s.Host + ":7480", Voter: true})
	}
	uuids := map[string]string{}
	for name, facts := range apitest.Facts() {
		uuids[name] = facts.UUID
	}
	e.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "shop", UUIDs: uuids}})
	e.service = control.New(e.Backend, control.Config{Clock: requests.WallClock(e.Now), Cluster: e.Backend, Doctor: e.Backend,
		Hosts: hosts.Config{Installation: e.issuer, Voters: voters{e.Backend}}})
	return e
}

// calls is the refresh of a host, with a certificate that it returns.
func (e enrolling) calls(role, name, from string, report api.HostReport, products ...string) requests.Caller {
	by := requests.Caller{Actor: name, From: from, Identity: pki.Identity{Role: role, Name: name, Products: products,
		Key: role + name + from, Since: e.Now().Add(-time.Hour), Expires: e.Now().Add(time.Hour)}}
	require.NoError(e, e.service.Hosts.NoteHost(e.Context(), by, report))
	return by
}

// remove repeats the request until it is done or refused.
func (e enrolling) remove(by requests.Caller, ask api.RemoveHostRequest) (reply api.HostRemoval, err error) {
	for try := 0; err == nil && !reply.Done; try++ {
		require.Less(e, try, 10, reply.Waits)
		reply, err = e.service.Hosts.RemoveHost(e.Context(), by, ask)
	}
	e.Clock = e.Clock.Add(time.Second)
	return reply, err
}

func (e enrolling) listed() (hosts []string) {
	for _, h := range e.service.Hosts.List(nil) {
		hosts = append(hosts, h.Name+"@"+h.Address+" "+journal.JoinRoles(h.Roles, ","))
	}
	return hosts
}

func (e enrolling) chain() topology.Chain { return e.State().Products["shop"].Chain }

func (e enrolling) revoked(by requests.Caller) bool { return e.State().IsRevoked(*by.Credential()) }

func TestHostListIncludesHostsThatNeverEnrolled(t *testing.T) {
	e := newUpgraded(t)
	e.calls(pki.RoleFollower, "db4", "192.0.2.1", api.HostReport{}, "shop")
	e.calls(pki.RoleFollower, "web1", "10.0.0.9", api.HostReport{Version: "0.4.0"})
	assert.Equal(t, []string{"db1@10.0.0.1 watcher,database", "db2@10.0.0.2 watcher,database", "db3@10.0.0.3 watcher,database",
		"db4@10.0.0.4 dump,web", "web1@10.0.0.9 web"}, e.listed())
	assert.Equal(t, "0.4.0", e.service.Hosts.List(nil)[4].Version)

	changed := e.Changed()
	e.calls(pki.RoleFollower, "web1", "10.0.0.9", api.HostReport{Version: "0.4.0"})
	assert.Equal(t, changed, e.Changed(), "the same report again is no entry")
}

func TestLeaderHostCanBeRemovedAndItsCertificatesAreRevoked(t *testing.T) {
	e := newUpgraded(t)
	operator := requests.Caller{Identity: pki.Identity{Role: pki.RoleOperator, Name: "ada", Key: "at db2"}}
	own := e.calls(pki.RoleWatcher, "db2", "10.0.0.2", api.HostReport{Operator: operator.Credential()})
	e.calls(pki.RoleGuard, "db2", "10.0.0.2", api.HostReport{Operator: ada.Credential()}, "shop") // a guard's word does not count
	namesake := e.calls(pki.RoleGuard, "db2", "10.0.7.2", api.HostReport{}, "wiki")
	unseen := requests.Caller{Identity: pki.Identity{Role: pki.RoleGuard, Name: "db2", Products: []string{"shop"}, Key: "older"}}
	_, err := e.remove(ada, api.RemoveHostRequest{Name: "db2"})
	require.ErrorContains(t, err, "2 hosts have the name db2")

	before := e.State()
	preview, err := e.service.Hosts.RemoveHost(t.Context(), ada, api.RemoveHostRequest{Name: "db2@10.0.0.2", DryRun: true})
	require.NoError(t, err)
	assert.Equal(t, []string{"hand the leadership to another watcher", "make db3 the candidate of shop", "take db2 out of rotation in shop",
		"end the replication of db2", "take db2 out of the inventory of shop", "take the watcher db2 out of the cluster",
		"revoke its tokens, and the certificates of watcher db2, guard db2 of shop, operator ada"}, preview.Steps)
	require.Equal(t, before, e.State())

	for range 2 {
		done, err := e.remove(ada, api.RemoveHostRequest{Name: "db2@10.0.0.2"})
		require.NoError(t, err)
		assert.Contains(t, done.Secrets, api.KnownSecret{What: "the MySQL passwords of shop", Change: "failoverd passwords rotate shop"})
	}
	assert.Len(t, e.State().Revocations, 3)
	assert.Equal(t, []string{"db3"}, e.chain().Ackers)
	assert.Equal(t, []string{"db1@10.0.0.1 watcher,database", "db2@10.0.7.2 database", "db3@10.0.0.3 watcher,database", "db4@10.0.0.4 dump"},
		e.listed())
	assert.Equal(t, []bool{true, true, true, false, false},
		[]bool{e.revoked(own), e.revoked(operator), e.revoked(unseen), e.revoked(namesake), e.revoked(ada)})
}

func TestRemoveHostRefusesToEndangerWritesOrQuorum(t *testing.T) {
	see := func(e enrolling, views []topology.View) {
		e.Settles = false
		e.See("shop", views...)
	}
	for why, prepare := range map[string]func(e enrolling) (host string){
		"db1 is the master of shop": func(enrolling) string { return "db1" },
		"master db1 of shop does not answer": func(e enrolling) string {
			see(e, apitest.DeadMasterViews("shop"))
			return "db4"
		},
		"no majority: db1 does not answer": func(e enrolling) string {
			e.Members[0].LastContactMs = 9000
			return "db3"
		},
		"shop cannot do without db2": func(e enrolling) string {
			_, err := e.remove(ada, api.RemoveHostRequest{Name: "db3"})
			require.NoError(e, err)
			return "db2"
		},
		"db2 still runs, and offers acknowledgements to db1": func(e enrolling) string {
			views := apitest.LostViews("shop", "db2")
			for _, v := range views {
				v.Sightings["db1"].Facts.Replicas = []topology.Replica{{UUID: apitest.Facts()["db2"].UUID, SemiSync: true}}
			}
			see(e, views)
			return "db2"
		},
	} {
		t.Run(why, func(t *testing.T) {
			e := newUpgraded(t)
			host := prepare(e)
			chain, revocations, members := e.chain(), e.State().Revocations, e.Members
			_, err := e.remove(ada, api.RemoveHostRequest{Name: host})
			require.ErrorContains(t, err, why)
			assert.Equal(t, chain, e.chain())
			assert.Equal(t, revocations, e.State().Revocations)
			assert.Equal(t, members, e.Members)
		})
	}
}

func TestReplacementHostInheritsNameRolesAndInventoryEntry(t *testing.T) {
	e := newUpgraded(t)
	own := e.calls(pki.RoleWatcher, "db3", "10.0.0.3", api.HostReport{})
	requestOf := func(by requests.Caller) api.EnrollRequest {
		done, err := e.remove(by, api.RemoveHostRequest{Name: "db3", Replace: true})
		require.NoError(t, err)
		token, err := api.ParseToken(done.Token.Token)
		require.NoError(t, err)
		assert.Equal(t, []journal.HostRole{journal.WatcherHost, journal.DatabaseHost}, token.Roles)
		return e.withNewKeys(api.EnrollRequest{Secret: token.Secret, Product: token.Product, Roles: token.Roles, Name: "ip-10-0-0-33",
			Address: "10.0.0.33", DryRun: true})
	}
	earlier := requestOf(own)
	assert.True(t, e.revoked(own))
	assert.Equal(t, "db3", e.mustEnroll(earlier).Replaces, "the token outlives the certificate that it has revoked")
	ask := requestOf(ada)
	_, err := e.enroll(earlier)
	require.ErrorContains(t, err, "was revoked")

	ask.DryRun = false
	_, err = e.enroll(ask)
	require.ErrorContains(t, err, "is for the name db3")
	ask.Name = "db3"
	grant := e.mustEnroll(ask)
	assert.Equal(t, apitest.Facts()["db3"].UUID, grant.FormerUUID)
	for _, text := range []string{"has its new address", "leaves its maintenance"} {
		now, err := e.server(grant, true)
		require.NoError(t, err)
		assert.Contains(t, now.Text, text)
	}
	entry, _ := e.chain().Server("db3")
	assert.Equal(t, []string{"10.0.0.33", "c", string(topology.Out)}, []string{entry.Host, entry.Zone, string(entry.Standing)})
	assert.Contains(t, e.listed(), "db3@10.0.0.33 watcher,database")
}

func TestReplacedCandidateOfTwoServerChainStaysSemiSyncReplica(t *testing.T) {
	e := newUpgraded(t)
	chain := apitest.Shop("shop")
	chain.Servers = chain.Servers[:2]
	e.Must(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
	e.Settles = false
	e.See("shop", apitest.LostViews("shop", "db2")...)
	done, err := e.remove(ada, api.RemoveHostRequest{Name: "db2", Replace: true})
	require.NoError(t, err)
	assert.NotNil(t, done.Token)
	assert.Equal(t, []string{"db2"}, e.chain().Ackers)
}

func TestWebServerIsListedOnceAfterAddressChange(t *testing.T) {
	e := newUpgraded(t)
	report := func(by requests.Caller, id string) {
		require.NoError(t, e.service.ReportFollower(by, webservers.FollowerID{Name: by.Actor, Host: by.From, ID: id}, wire.Report{ID: id}))
	}
	listed := func() (addresses []string) {
		for _, f := range e.service.FollowersFor(ada, "", false).Followers {
			addresses = append(addresses, f.Host)
		}
		return addresses
	}
	report(e.calls(pki.RoleFollower, "db3", "10.0.0.3", api.HostReport{}, "shop"), "before")
	_, err := e.remove(ada, api.RemoveHostRequest{Name: "db3", Replace: true})
	require.NoError(t, err)
	assert.Equal(t, []string{"10.0.0.3"}, listed(), "it may still run")

	moved := requests.Caller{Actor: "db3", From: "10.0.0.33",
		Identity: pki.Identity{Role: pki.RoleFollower, Name: "db3", Products: []string{"shop"}, Key: "new", Since: e.Now()}}
	report(moved, "after")
	assert.Equal(t, []string{"10.0.0.33"}, listed())

	moved.From = "10.0.0.34"
	report(moved, "twin")
	assert.ElementsMatch(t, []string{"10.0.0.33", "10.0.0.34"}, listed(), "web servers may share a valid certificate")
}
