package rebuild

import (
	"testing"

	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The tests borrow one deployment without guards, and one with them. They run in the order of their files' names: one that needs a new
// deployment is the first of its shape, and one that spends it is the last.
func TestMain(m *testing.M) { e2e.Main(m) }

// inPause keeps failoverd from closing a replica before the test has written all that it wants to write there.
func inPause(t *testing.T, s *stage.Stage, write func()) {
	t.Helper()
	b := e2e.On(t, s)
	b.Pause("somebody works at a replica")
	write()
	b.Insist("resume", s.Product)
}
