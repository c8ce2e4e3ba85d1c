package follow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/follow/consul"
	"github.com/failoverd/failoverd/internal/follow/proxysql"
	"github.com/failoverd/failoverd/internal/follow/rfc2136"
	"github.com/failoverd/failoverd/internal/follow/route53"
)

// A sink that is no Mover still works, but a moved writer waits for its whole comparison.
func TestDNSAndConsulTargetsSupportUpdatingSingleProducts(t *testing.T) {
	for _, sink := range []Sink{&route53.Config{}, &rfc2136.Config{}, &consul.Config{}} {
		assert.Implements(t, (*Mover)(nil), sink)
	}
}

// The name is the key in the state file and in the reports to the watchers.
func TestEachKindOfSinkHasItsOwnNameAndResyncInterval(t *testing.T) {
	for name, c := range map[string]struct {
		of    Target
		every time.Duration
	}{
		"route53 Z123":            {Target{Route53: &route53.Config{Zone: "Z123"}}, 5 * time.Minute},
		"dns ns1:53 example.net":  {Target{DNS: &rfc2136.Config{Server: "ns1:53", Zone: "example.net"}}, resyncInterval},
		"proxysql 127.0.0.1:6032": {Target{ProxySQL: &proxysql.Config{Admin: "127.0.0.1:6032"}}, time.Second},
	} {
		assert.Equal(t, name, c.of.name())
		assert.Equal(t, c.every, (&target{Target: c.of}).resyncInterval(), name)
	}
}
