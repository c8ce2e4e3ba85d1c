package follow

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/follow/consul"
	"github.com/failoverd/failoverd/internal/follow/rfc2136"
	"github.com/failoverd/failoverd/internal/follow/route53"
)

// A sink that is no Mover still works, but a moved writer waits for its whole comparison.
func TestDNSAndConsulTargetsSupportUpdatingSingleProducts(t *testing.T) {
	for _, sink := range []Sink{&route53.Config{}, &rfc2136.Config{}, &consul.Config{}} {
		assert.Implements(t, (*Mover)(nil), sink)
	}
}
