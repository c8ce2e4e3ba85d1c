package record

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/publish"
)

func lookup(_ context.Context, host string) ([]netip.Addr, error) {
	known := map[string][]netip.Addr{
		"db2":             {netip.MustParseAddr("::ffff:10.0.0.2"), netip.MustParseAddr("fd00::2")},
		"db3.example.net": {netip.MustParseAddr("10.0.0.3")},
		"here":            {netip.MustParseAddr("127.0.1.1")},
	}
	if found := known[host]; found != nil {
		return found, nil
	}
	return nil, errors.New("no such host")
}

func servers(hosts ...string) (out []publish.Server) {
	for _, host := range hosts {
		out = append(out, publish.Server{Host: host, Port: 3306})
	}
	return out
}

func TestDNSNamesGetCNAMEOrAddressRecordsOfTheirServers(t *testing.T) {
	for name, c := range map[string]struct {
		servers []publish.Server
		want    []string
		err     string
	}{
		"a host name":                {servers("DB1.example.net"), []string{"x.org CNAME db1.example.net, TTL 5s"}, ""},
		"an address":                 {servers("10.0.0.1"), []string{"x.org A 10.0.0.1, TTL 5s"}, ""},
		"an IPv6 address":            {servers("FD00::1"), []string{"x.org AAAA fd00::1, TTL 5s"}, ""},
		"a name that needs a search": {servers("db2"), []string{"x.org A 10.0.0.2, TTL 5s", "x.org AAAA fd00::2, TTL 5s"}, ""},
		"several":                    {servers("db3.example.net", "10.0.0.1", "10.0.0.3"), []string{"x.org A 10.0.0.1 10.0.0.3, TTL 5s"}, ""},
		"one of several has no address": {servers("lost.example.net", "10.0.0.1"), []string{"x.org A 10.0.0.1, TTL 5s"},
			"lost.example.net is not in the records of x.org: no such host"},
		"none has an address":    {servers("lost"), nil, "no such host"},
		"its own machine's name": {servers("here"), nil, "in /etc/hosts"},
		"a link-local address":   {servers("fe80::1%eth0"), nil, "link-local"},
		"a circle":               {servers("x.org"), nil, "x.org is the server's own name in the inventory"},
	} {
		t.Run(name, func(t *testing.T) {
			l := mapping{"x.org.", c.servers}
			sets, err := l.recordSets(5*time.Second, Resolve(t.Context(), l.hostsToResolve(), lookup))
			var got []string
			for _, s := range sets {
				got = append(got, s.String())
			}
			assert.Equal(t, c.want, got)
			if c.err == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.err)
		})
	}
}

func TestDNSNameWithoutKnownServersKeepsItsRecords(t *testing.T) {
	n := Names{Writer: "shop.example.net", Readers: "shop-ro.example.net"}
	assert.Empty(t, mappingsOf(publish.Product{}, n))
	old := []Set{{Name: "shop.example.net.", Type: A, TTL: time.Second, Values: []string{"10.0.0.1"}}}
	remove, add := diffSets(old, nil)
	assert.Empty(t, remove)
	assert.Empty(t, add)
}
