package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestBatonKeepsItsStoredFormat(t *testing.T) {
	assert.Equal(t, "fa110fe2-ba70-8000-4d02-82941aaf2d69:3", Baton{Term: 2}.Next("eu").GTID().String())
}

func TestHighestBatonIsTheSameAtBothSites(t *testing.T) {
	eu, us := Baton{}.Next("eu"), Baton{}.Next("us")
	rows := gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-100")
	both := rows.Union(eu.GTID()).Union(us.GTID())
	assert.Equal(t, eu.Highest(both), us.Highest(both), "at equal terms")
	for _, site := range []string{"eu", "us"} {
		assert.Equal(t, eu.Next(site), us.Highest(both.Union(eu.Next(site).GTID())))
	}
	assert.Zero(t, Baton{}.Highest(rows))
	assert.Equal(t, rows.String(), WithoutBatons(both).String())
}
