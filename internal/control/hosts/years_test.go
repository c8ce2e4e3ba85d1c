package hosts_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// years is an installation that grows old. Its certificates are real, and are judged by real handshakes.
type years struct {
	*certifying
	// machines names the files of the enrolled hosts' certificates. The first is the leader's.
	machines []string
	servers  map[string][]*x509.Certificate // what each MySQL server presents, by address
	inUse    []api.Certificate
	// named is when each certificate was first notified of.
	named map[string]time.Time

	snapshots []snapshot.Manifest
	drill     *wire.DrillNote
	drills    int
}

func TestInstallationFailsOverAndPagesForTenYears(t *testing.T) {
	for _, c := range []struct{ days, step int }{{400, 25}, {3800, 25}} {
		t.Run(fmt.Sprint(c.days, " days"), func(t *testing.T) {
			if c.days > 400 {
				testenv.Long(t)
			}
			synctest.Test(t, func(t *testing.T) {
				y := &years{certifying: newCertifying(t), named: map[string]time.Time{}}
				y.enrollAll()
				replaced := 0
				for age := 0; age < c.days; age += c.step {
					for range c.step {
						y.pass(day)
						y.backUp()
					}
					y.refresh()
					y.useAToken()
					y.notify()
					y.failOver()
					// A person acts at the last moment, and only on what was named a month before.
					if ca := y.inUse[0]; ca.Expires.Sub(y.Now()) <= time.Duration(c.step)*day {
						require.Contains(t, y.named, "the CA failoverd CA")
						assert.Greater(t, ca.Expires.Sub(y.named["the CA failoverd CA"]), 300*day)
						y.newCA()
						y.enrollAll()
						replaced++
					}
					require.False(t, t.Failed(), "on day %d", age+c.step)
				}
				assert.Equal(t, c.days/3650, replaced)
				assert.Len(t, y.named, replaced, "nothing else needed a person")
				assert.InDelta(t, c.days/7, y.drills, 2)
			})
		})
	}
}

// enrollAll gives every host and MySQL server a certificate of the present issuer.
func (y *years) enrollAll() {
	y.machines, y.servers = nil, map[string][]*x509.Certificate{}
	for _, role := range []string{pki.RoleWatcher, pki.RoleGuard, pki.RoleDump, pki.RoleFollower} {
		keyPEM, err := pki.NewKey()
		require.NoError(y, err)
		key, err := pki.ParseKey(keyPEM)
		require.NoError(y, err)
		chain, err := y.issuer.Sign(key.Public(), api.CertificateFor(role, "shop", "db4", "10.0.0.4"))
		require.NoError(y, err)
		require.NoError(y, os.WriteFile(y.path(role+".key"), keyPEM, 0o600))
		require.NoError(y, os.WriteFile(y.path(role+".crt"), chain, 0o600))
		y.machines = append(y.machines, role)
	}
	for _, s := range apitest.Shop("shop").Servers {
		y.servers[s.Addr()] = y.serverChain(s)
	}
	y.service.WatchCertificates(func(time.Time) []api.Certificate { return y.inUse })
}

// connect returns the leader's side of a machine's connection.
func (y *years) connect(machine string) tls.ConnectionState {
	leader, _, err := pki.LoadTLS(y.path("ca.crt"), y.path(y.machines[0]+".crt"), y.path(y.machines[0]+".key"))
	require.NoError(y, err)
	_, client, err := pki.LoadTLS(y.path("ca.crt"), y.path(machine+".crt"), y.path(machine+".key"))
	require.NoError(y, err)
	leader.SessionTicketsDisabled, client.ServerName = true, "10.0.0.4"
	here, there := net.Pipe()
	defer here.Close()
	go func() { _ = tls.Client(there, client).Handshake() }()
	accepted := tls.Server(here, leader)
	require.NoError(y, accepted.Handshake())
	return accepted.ConnectionState()
}

// refresh does what the hosts' timers and the watchers' probes do.
func (y *years) refresh() {
	for addr, chain := range y.servers {
		require.True(y, y.certs.Verify(addr, chain))
	}
	y.certify()
	require.Len(y, y.State().Certified, len(y.servers))
	ca, err := pki.Inspect(y.path("ca.crt"))
	require.NoError(y, err)
	y.inUse = []api.Certificate{{Name: ca.Name, Begins: ca.NotBefore, Expires: ca.NotAfter}}
	for _, machine := range y.machines {
		state := y.connect(machine)
		id := pki.Identify(&state)
		y.inUse = append(y.inUse, api.Certificate{Role: id.Role, Name: id.Name, Begins: id.Begins, Expires: id.Expires, Enrolled: id.Issued})
		require.NoError(y, y.service.Hosts.NoteHost(y.Context(), requests.Caller{Identity: id, From: "10.0.0.4"}, api.HostReport{}))
		reply, err := y.service.Hosts.Refresh(requests.Caller{Identity: id}, state.PeerCertificates[0])
		require.NoError(y, err)
		assert.Nil(y, reply.MySQL, "a new one would not last longer")
		if reply.Certificate != "" {
			require.NoError(y, os.WriteFile(y.path(machine+".crt"), []byte(reply.Certificate), 0o600))
		}
	}
}

// useAToken enrolls a web server that never calls again, and leaves another token unused.
func (y *years) useAToken() {
	y.mustEnroll(y.request("web", "shop", journal.WebHost))
	y.request("unused", "shop", journal.WebHost)
	assert.Len(y, y.State().Tokens, 2, "the earlier ones are forgotten")
}

// backUp is one day of a dump service with daily snapshots and weekly drills.
func (y *years) backUp() {
	now, timing := y.Now(), backup.Timing{Product: "shop", Every: day, Now: y.Now()}
	if n := len(y.snapshots); n > 0 {
		timing.Newest = y.snapshots[n-1].Point
	}
	due, why := backup.Due(timing)
	require.True(y, due, why)
	y.snapshots = append(y.snapshots, snapshot.Manifest{ID: now.Format(time.DateOnly), Point: now})
	if backup.DrillDue(backup.DrillTiming{Product: "shop", Every: 7 * day, Now: now, Newest: now, Last: y.drill}) {
		y.drill, y.drills = &wire.DrillNote{At: now, Passed: true}, y.drills+1
	}
	require.LessOrEqual(y, now.Sub(y.drill.At), 7*day)
	expired := snapshot.ApplyRetention(snapshot.DefaultRetention, snapshot.StoreContents{Manifests: y.snapshots}, now).Expired
	before := len(y.snapshots)
	y.snapshots = slices.DeleteFunc(y.snapshots, func(m snapshot.Manifest) bool { return slices.Contains(expired, m.ID) })
	require.Len(y, y.snapshots, min(before, 30))
}

// pages returns the subjects of the notifications for a state whose shared problems last for two more minutes.
func (y *years) pages(state *journal.State, shared summary.Problems) (subjects []string) {
	tracker := incident.Tracker{Targets: func(incident.Kind, string) []string { return []string{"pager"} }}
	for _, at := range []time.Time{y.Now(), y.Now().Add(2 * time.Minute)} {
		for _, news := range tracker.Next(state, incident.Observation{At: at, Shared: shared}, at) {
			if news.Begin != nil {
				subjects = append(subjects, news.Begin.Began.Subject)
			}
		}
	}
	return subjects
}

// notify notes the ending certificates that a person is paged for.
func (y *years) notify() {
	y.service.Status(y.Context(), api.Filter{}) // a problem is due when it has lasted since an earlier look
	y.pass(2 * time.Minute)
	ending, state := y.service.Status(y.Context(), api.Filter{}).Problems.Of(summary.CertificateEnds), y.State()
	state.Told = state.History[len(state.History)-1].ID
	pages := strings.Join(y.pages(state, ending), "\n")
	for _, p := range ending {
		if _, known := y.named[p.Subject]; assert.Contains(y, pages, p.Subject) && !known {
			y.named[p.Subject] = y.Now()
		}
	}
}

// failOver kills the master in a copy of the journal.
func (y *years) failOver() {
	state, now := y.State(), y.Now()
	index := state.History[len(state.History)-1].ID
	state.Told = index
	apply := func(c journal.Command) {
		index, c.At, c.Actor = index+1, now, "failoverd"
		require.NoError(y, state.ApplyCommand(index, c))
	}
	shop := state.Products["shop"]
	seen := topology.Case{Chain: shop.Chain, Watchers: 3, Views: apitest.LostViews("shop", "db1"), Now: now, Published: true}
	verdict := topology.Judge(seen)
	may, why := shop.Chain.MayAct(now, verdict.Action)
	require.True(y, may, why)
	apply(journal.Command{Accept: promote.For(seen, verdict)})
	for open := shop.Open; open != nil; open = shop.Open {
		apply(journal.Command{Done: &journal.StepDone{Product: "shop", Plan: open.Plan.ID, Index: open.Next,
			Note: promote.Note{Step: open.Steps()[open.Next].String()}}})
	}
	assert.Equal(y, "db2", shop.Chain.Master())
	assert.Contains(y, strings.Join(y.pages(state, nil), "\n"), "db1")
}
