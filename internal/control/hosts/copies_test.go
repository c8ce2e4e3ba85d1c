package hosts_test

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// guardAt is the guard of db1. machine is the source address, and what the caller tells: a boot ID and its own addresses.
func guardAt(machine string) requests.Caller {
	from, told, _ := strings.Cut(machine, " ")
	return requests.Caller{Actor: "db1", Guard: true, From: from, Machine: api.ParseMachine(told),
		Identity: pki.Identity{Role: pki.RoleGuard, Name: "db1", Products: []string{"shop"}, Key: "k", Issued: true,
			Expires: time.Now().AddDate(100, 0, 0)}}
}

// leading is a journal, and the service of its present leader.
type leading struct {
	*apitest.Backend
	service *control.Service
}

// withNamedHost has db1 in the inventory under a DNS name that leads to *address, or fails while that is empty.
func withNamedHost(t *testing.T, address *string, test func(t *testing.T, s *leading, newLeader func())) {
	synctest.Test(t, func(t *testing.T) {
		s := &leading{Backend: apitest.New()}
		chain := apitest.Shop("shop")
		chain.Servers[0].Host = "db1.example"
		s.Must(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
		newLeader := func() {
			s.service = control.New(s, control.Config{Clock: requests.WallClock(time.Now), Cluster: s, Doctor: s,
				Hosts: hosts.Config{Resolve: func(context.Context, string) ([]netip.Addr, error) {
					if *address == "" {
						return nil, errors.New("no such host")
					}
					return []netip.Addr{netip.MustParseAddr(*address)}, nil
				}}})
		}
		newLeader()
		test(t, s, newLeader)
	})
}

func TestOnlyTheOriginalOfAHostIsAccepted(t *testing.T) {
	const (
		home    = "10.0.0.1 boot=a 10.0.0.1 172.17.0.1"
		copied  = "10.0.0.9 boot=b 10.0.0.9 172.17.0.1"
		natted  = "192.0.2.1 boot=a 192.168.0.1"
		natCopy = "192.0.2.1 boot=b 192.168.0.9"
		// The leader sees a container's own address when it runs on the same host.
		host, bridged       = home + " net=1", "172.17.0.2 boot=a net=2 172.17.0.2"
		natHost, natBridged = natted + " net=1", "192.0.2.1 boot=a net=2 172.17.0.2"
		// A twin has all addresses of its original.
		first, twin = natted + " card=1", natted + " boot=b card=2"
		own, nested = home + " card=1", home + " boot=b card=2"
	)
	// Each call comes three seconds after the one before. It is accepted unless it begins with ? or, for a proved copy, with !.
	for name, calls := range map[string][]string{
		"a copy, also while the original is down":  {home, "?" + copied, home, "!" + copied, "wait", "!" + copied, home},
		"a copy that reboots":                      {home, "?" + copied, home, "!" + copied, "wait", "!10.0.0.9 boot=c 10.0.0.9 172.17.0.1"},
		"a copy of the memory":                     {home, "?10.0.0.9 boot=a 10.0.0.9 172.17.0.1", home, "!10.0.0.9 boot=a 10.0.0.9 172.17.0.1"},
		"a copy, or a move, with a new leader":     {home, "note", "leader", "?" + copied, "wait", "?" + copied, home, "!" + copied},
		"a copy that calls before the original":    {copied, home, "?" + copied, home, "!" + copied},
		"a copy with the same address, elsewhere":  {home, "?192.0.2.7 boot=b 10.0.0.1", home, "!192.0.2.7 boot=b 10.0.0.1"},
		"a copy behind the same NAT":               {natted, "?" + natCopy, natted, "!" + natCopy, "wait", "!" + natCopy, natted},
		"the same with a new leader":               {natted, "note", "leader", "?" + natCopy, natted, "!" + natCopy},
		"an original behind NAT that was cut off":  {natted, "wait", natCopy, natted, "?" + natCopy, natted, "!" + natCopy},
		"the same while it rebooted":               {natted, "wait", natCopy, "192.0.2.1 boot=c 192.168.0.1", "?" + natCopy},
		"a copy of 0.4.0":                          {"10.0.0.1", "?10.0.0.9", "10.0.0.1", "!10.0.0.9", "wait", "!10.0.0.9"},
		"a quick reboot":                           {home, "10.0.0.1 boot=b 10.0.0.1"},
		"a reboot behind NAT, with a new lease":    {natted, "note", "wait", "192.0.2.2 boot=b 192.168.0.2"},
		"a NAT with many addresses":                {natted, "192.0.2.2 boot=a 192.168.0.1", natted, "192.0.2.2 boot=a 192.168.0.1"},
		"the same with 0.4.0":                      {"192.0.2.1", "192.0.2.2", "192.0.2.1", "192.0.2.2"},
		"0.4.0 with another route":                 {"10.0.0.1", "wait", "10.1.0.1"},
		"0.4.0 beside this release":                {"10.1.0.1 boot=a 10.0.0.1 10.1.0.1", "10.1.0.1", "10.1.0.1 boot=a 10.0.0.1 10.1.0.1"},
		"a virtual IP as the source":               {home, "10.0.0.50 boot=a 10.0.0.1 10.0.0.50", home},
		"an interface that is down at shutdown":    {home, "172.17.0.1 boot=a 172.17.0.1"},
		"a new address while it runs":              {home, "note", "wait", "10.0.0.9 boot=a 10.0.0.9"},
		"a new address that its name follows":      {home, "note", "wait", "?" + copied, "dns 10.0.0.9", copied},
		"a reboot while its name does not resolve": {home, "note", "dns ", "wait", "10.0.0.1 boot=b 10.0.0.1"},

		"a guard in a bridged container":    {host, bridged, host, bridged, "wait", bridged},
		"a container that calls first":      {bridged, host, bridged, host, bridged},
		"a container behind NAT":            {natHost, natBridged, natHost, natBridged},
		"a container on a copy":             {host, bridged, "?10.0.0.9 boot=b net=2 172.17.0.2", bridged, "!10.0.0.9 boot=b net=2 172.17.0.2"},
		"a memory copy beside a container":  {host, bridged, "?" + copied + " boot=a net=1", bridged, "!" + copied + " boot=a net=1"},
		"a twin with the same card":         {first, "?" + first + " boot=b", first, "!" + first + " boot=b"},
		"a twin that reboots alone":         {first, "?" + twin, first, "!" + twin, "wait", "!" + twin + " boot=c", first},
		"a twin while the original reboots": {first, "wait", twin, first + " boot=c", "?" + twin, first + " boot=c", "!" + twin},
		"a twin behind its original":        {own, "?" + nested, own, "!" + nested},
		"a new card":                        {own, "note", "wait", nested},
		"a new card behind NAT":             {first, "note", "wait", twin},
	} {
		t.Run(name, func(t *testing.T) {
			address := "10.0.0.1"
			withNamedHost(t, &address, func(t *testing.T, s *leading, newLeader func()) {
				for i, call := range calls {
					synctest.Wait()
					time.Sleep(3 * time.Second)
					switch to, isDNS := strings.CutPrefix(call, "dns "); {
					case isDNS:
						address = to
					case call == "wait":
						time.Sleep(30 * time.Second)
					case call == "leader":
						newLeader()
					case call == "note":
						require.NoError(t, s.service.Hosts.NoteHost(t.Context(), guardAt(calls[0]), api.HostReport{}))
					default:
						err := s.service.Hosts.CheckOriginal(t.Context(), guardAt(strings.TrimLeft(call, "?!")), false)
						assert.Equal(t, map[byte]api.Stranger{'?': api.CopyOrMoved, '!': api.Copy}[call[0]], api.StrangerOf(err), "call %d", i)
					}
				}
			})
		})
	}
}

func TestGuardOfAnEarlierReleaseWithFilesIsNoCopy(t *testing.T) {
	withNamedHost(t, new("10.0.0.1"), func(t *testing.T, s *leading, _ func()) {
		for _, machine := range []string{"10.0.0.1 boot=a 10.0.0.1", "172.17.0.2", "10.0.0.1", "172.17.0.2"} {
			time.Sleep(3 * time.Second)
			guard := guardAt(machine)
			guard.Identity.Issued = false
			assert.NoError(t, s.service.Hosts.CheckOriginal(t.Context(), guard, false), machine)
		}
	})
}

func TestStatusNamesACopyForAsLongAsItCalls(t *testing.T) {
	withNamedHost(t, new("10.0.0.1"), func(t *testing.T, s *leading, _ func()) {
		original, copied := guardAt("10.0.0.1 boot=a 10.0.0.1"), guardAt("10.0.0.9 boot=b 10.0.0.9")
		listed := func() summary.Problems {
			return s.service.Status(t.Context(), api.Filter{}).Problems.Of(summary.HostCopied)
		}
		require.NoError(t, s.service.Hosts.CheckOriginal(t.Context(), original, true))
		require.Equal(t, api.CopyOrMoved, api.StrangerOf(s.service.Hosts.CheckOriginal(t.Context(), copied, true)))
		require.Len(t, listed(), 1)
		assert.Contains(t, listed()[0].Remedy.Text, "token create --replace db1")
		assert.NoError(t, s.service.Hosts.CheckNoCopy(copied), "a host with a new address makes its own token")

		require.NoError(t, s.service.Hosts.CheckOriginal(t.Context(), original, true))
		require.Equal(t, api.Copy, api.StrangerOf(s.service.Hosts.CheckOriginal(t.Context(), copied, true)))
		assert.Equal(t, "A copy of db1 runs at 10.0.0.9. The watchers refuse it.", listed()[0].Text)
		assert.Error(t, s.service.Hosts.CheckNoCopy(copied))
		assert.NoError(t, s.service.Hosts.CheckNoCopy(original))
		time.Sleep(2 * time.Minute)
		assert.Empty(t, listed())
	})
}
