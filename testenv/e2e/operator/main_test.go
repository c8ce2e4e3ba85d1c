package operator

import (
	"testing"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// borrow lends the package's deployment. Its servers record sessions, as MySQL does by default, for some tests look at those.
func borrow(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	o.Chain.Config = testenv.RecordSessions
	return e2e.Borrow(t, o)
}
