package operator

import (
	"testing"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// borrowThree lends a deployment without a dump slave, for which failoverd expects no backups and keeps no logs.
// Its servers record sessions, as MySQL does by default, for some tests look at those.
func borrowThree(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	o.Chain.Config = testenv.RecordSessions
	o.Chain.Servers = testenv.DefaultServers()[:3]
	return e2e.Borrow(t, o)
}
