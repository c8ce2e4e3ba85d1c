package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestReplicaDelaySetInTheInventoryIsNoFault(t *testing.T) {
	const hour = Duration(time.Hour)
	p := changed(t, listed("d", func(s *Server) { *s = s.WithDelay(hour) }), at("d", func(f *Facts) { f.Link.Delay = hour }))
	for _, u := range p.Unmet("d") {
		assert.True(t, u.Chosen(), u)
	}
	assert.Nil(t, p.Untrusted("d"), "a failover may need acknowledged writes from it")
	assert.Empty(t, p.Alerts())
}

func TestSemiSyncReplicaGetsSourceDelayOnlyAfterAnotherTakesOver(t *testing.T) {
	p := changed(t, listed("b", func(s *Server) { *s = s.WithDelay(Duration(time.Hour)) }))
	_, fits := delayAstray(p)
	assert.False(t, fits)
	assert.NotEmpty(t, p.reliefAcker())
}
