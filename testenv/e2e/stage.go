package e2e

import (
	"cmp"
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

// NewStage starts a deployment for a test that destroys it, or needs options of its own. It runs [Program] unless the options name another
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
		examine(t, s)
		assert.NoError(t, s.Close())
	})
	return s
}

var (
	shared     *stage.Stage
	sharedEnds bool
)

// EndShared says that this test has destroyed the [SharedStage].
func EndShared() { sharedEnds = true }

// SharedStage returns the package's deployment, which each test leaves healthy, or ends. The first call starts it, as does the next
// after a failure. The package's TestMain must call [Main].
func SharedStage(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	if site := SiteOf(t, cmp.Or(os.Getenv(inherited.Variable), "1"), packageBed); shared == nil {
		shared = start(t, site, o)
	}
	t.Cleanup(func() {
		if examine(t, shared); t.Failed() || sharedEnds {
			assert.NoError(t, shared.Close())
			shared, sharedEnds = nil, false
		}
	})
	return shared
}

// Main runs a package's tests, and ends their [SharedStage].
func Main(m *testing.M) {
	if m.Run(); shared != nil {
		Must(0, shared.Close())
	}
}

func start(t *testing.T, site inherited.Site, o stage.Options) *stage.Stage {
	if o.Binary == "" {
		o.Binary = Program(t)
	}
	o.Chain, o.Progress = site.Chain(o.Chain), func(text string) { t.Log(text) }
	if keep := os.Getenv("FAILOVERD_TEST_KEEP"); keep != "" {
		o.Dir = filepath.Join(keep, t.Name(), o.AccountSuffix) // which tells a test's second site from its first
	}
	s, err := stage.New(t.Context(), o)
	require.NoError(t, err)
	sites.Store(s, site)
	return s
}

// examine ends a test: it looks for data races, and after a failure shows what an operator would look at.
func examine(t *testing.T, s *stage.Stage) {
	for _, p := range programs(s) {
		assert.NotContains(t, p.Output(), raceReport, p.Name)
	}
	if t.Failed() {
		status, _ := On(t, s).Try("status", s.Product)
		t.Logf("\n%s%s", s.Chain.Crashes(), status)
		for _, w := range s.Watchers {
			t.Logf("log of %s:\n%s", w.Name, w.Output())
		}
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

// LowRate is the writes a second for tests that clone a server. The clone must apply what was written meanwhile, and a
// replica on a busy disk is slower at that than its master.
const LowRate = 20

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
