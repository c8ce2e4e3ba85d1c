package checksum

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/verify"
	"github.com/failoverd/failoverd/testenv"
)

// The middle server is like a standby's master: it is read-only, and an applier writes to it.
func TestStandbyIsComparedWhileItsPeerWritesAndCommitsNothing(t *testing.T) {
	testenv.Long(t)
	l := newLab(t)
	l.everywhere("CREATE TABLE v.t (id INT PRIMARY KEY, n INT)", "INSERT INTO v.t VALUES (1, 0), (2, 0), (3, 0)")
	l.damage("UPDATE v.t SET n = 7 WHERE id = 3")
	l.write("UPDATE v.t SET n = n + 1 WHERE id = 1")
	master, last := l.open(l.middle), verify.NewReplica("last", l.open(l.last))
	c := verify.Comparison{Master: master, Replicas: []*verify.Replica{last}, Timeout: time.Minute, Load: 100}
	require.NoError(t, c.Run(t.Context()))
	assert.Equal(t, journal.DataDiffers, last.Result(nil).Result)
	assert.Len(t, findings(last.Result(nil)), 1)
	uuid, err := master.Check(t.Context())
	require.NoError(t, err)
	executed, err := l.middle.Executed(t.Context())
	require.NoError(t, err)
	assert.NotContains(t, executed, uuid)
}
