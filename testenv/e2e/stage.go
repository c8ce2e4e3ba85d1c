package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

// NewStage starts a deployment for a test that destroys it. All other tests [Borrow] one. It runs [Program] unless the options name another
// binary. Its servers are those of the test's [Site]. With -short it skips the test.
func NewStage(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	return NewStageAt(t, Site(t, packageBed), o)
}

// NewStageAt is [NewStage] for a test that chooses its site.
func NewStageAt(t *testing.T, site inherited.Site, o stage.Options) *stage.Stage {
	t.Helper()
	s := start(t, site, o)
	t.Cleanup(func() {
		Examine(t, s)
		assert.NoError(t, s.Close())
	})
	return s
}

func start(t *testing.T, site inherited.Site, o stage.Options) *stage.Stage {
	if o.Binary == "" {
		o.Binary = Program(t)
	}
	o.Chain = site.Chain(o.Chain)
	o.Progress = func(text string) { t.Log(text) }
	restIdle()
	t.Log("starting a deployment") // "make test-all" counts these lines
	if keep := os.Getenv("FAILOVERD_TEST_KEEP"); keep != "" {
		o.Dir = filepath.Join(keep, t.Name(), o.AccountSuffix) // which tells a test's second site from its first
	}
	s, err := stage.New(t.Context(), o)
	require.NoError(t, err)
	sites.Store(s, site)
	return s
}

// Examine ends a test: it looks for data races, and after a failure shows what an operator would look at.
func Examine(t *testing.T, s *stage.Stage) {
	assertNoRace(t, s)
	showFailure(t, s)
}

func assertNoRace(t *testing.T, s *stage.Stage) {
	for _, p := range programs(s) {
		assert.NotContains(t, p.Output(), raceReport, p.Name)
	}
}

// showFailure shows what an operator would look at, if the test has failed.
func showFailure(t *testing.T, s *stage.Stage) {
	if !t.Failed() {
		return
	}
	status, _ := On(t, s).Try("status", s.Product, "--verbose")
	t.Logf("\n%s%s", s.Chain.Crashes(), status)
	for _, w := range s.Watchers {
		t.Logf("log of %s:\n%s", w.Name, w.Output())
	}
}

// programs returns the watchers and the processes of the web servers.
func programs(s *stage.Stage) (all []*testenv.Program) {
	for _, w := range s.Watchers {
		all = append(all, w.Program)
	}
	for _, w := range s.Webs {
		all = append(all, w.Server, w.Follow)
	}
	return all
}

// StartStopped starts every watcher and server that is down, and waits until all servers are up and none is out.
func StartStopped(t *testing.T, s *stage.Stage) {
	t.Helper()
	for _, w := range s.Watchers {
		if !w.Running() {
			require.NoError(t, w.Start())
		}
	}
	for _, server := range s.Chain.Servers {
		if !server.Running() {
			require.NoError(t, server.Start(t.Context()))
		}
	}
	require.NoError(t, s.Await(t.Context(), "every server's return", func(p api.Product) bool {
		for _, server := range p.Servers {
			if server.Standing == topology.Out || !server.Up {
				return false
			}
		}
		return p.Open == nil
	}))
}

// StartDump starts the dump service and waits until each store has a snapshot and gets the binary log.
// The lines are added to its configuration.
func StartDump(t *testing.T, s *stage.Stage, lines ...string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() && s.Dump != nil {
			t.Logf("log of the dump service:\n%s", s.Dump.Output())
		}
	})
	require.NoError(t, s.StartDump(t.Context(), lines...))
	_, err := s.AwaitCopies(t.Context(), "the first backup", 2*time.Minute, func(c api.Copies) bool {
		for _, store := range c.Stores {
			if store.Newest == "" || store.ShippedMs < 0 || store.ShippedMs > 20_000 {
				return false
			}
		}
		return c.Newest != nil
	})
	require.NoError(t, err)
}

// SkipIfShort skips a test that needs MySQL servers when -short is given.
func SkipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
}

// MySQLForBackupOf returns the MySQL of the tests. It skips the test if a backup of that series cannot be restored into it.
func MySQLForBackupOf(t *testing.T, major, minor int) testenv.Install {
	t.Helper()
	SkipIfShort(t)
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	if !install.AtLeast(major, minor) {
		t.Skipf("the backup is of MySQL %d.%d, and cannot be restored into %s", major, minor, install.Version)
	}
	return install
}
