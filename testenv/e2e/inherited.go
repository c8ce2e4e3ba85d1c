package e2e

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

var (
	packageBed = inherited.Bed{Quiet: true}
	// sites has the inherited.Site of each *stage.Stage.
	sites sync.Map
)

// Inherit makes [NewStage] take more than the quiet traits. A package calls it in TestMain.
func Inherit(bed inherited.Bed) { packageBed = bed }

// Site returns the test's inherited site. Its seed comes from the test's name, unless FAILOVERD_SITE chooses another.
// With -short it skips the test.
func Site(t *testing.T, bed inherited.Bed) inherited.Site {
	t.Helper()
	return SiteOf(t, cmp.Or(os.Getenv(inherited.Variable), seedOf(t.Name())), bed)
}

func seedOf(name string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(name)) % 1000) }

// SiteOf returns the site of a choice, for the tests' MySQL. If the test fails, it says how to get that site again.
func SiteOf(t *testing.T, choice string, bed inherited.Bed) inherited.Site {
	t.Helper()
	SkipIfShort(t)
	if bed.Quiet && testenv.IsLong() && os.Getenv(inherited.Variable) == "" {
		return nil // "make test-long" has what "make test-all" has not: the newest series, and servers without a past
	}
	install, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	bed.Version = install.Version
	site, err := inherited.Pick(choice, bed)
	require.NoError(t, err)
	dir := Must(os.Getwd())
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("inherited site: %s\nreplay: FAILOVERD_LONG=%s FAILOVERD_MYSQLD=%s %s=%s go test .%s -count=1 -run '^%s$'",
				strings.Join(site.Names(), ","), os.Getenv("FAILOVERD_LONG"), install.Mysqld, inherited.Variable, choice,
				strings.TrimPrefix(dir, root), t.Name())
		}
	})
	return site
}

// AssertInherited checks that a server has the tables, programs and accounts of the stage's site.
func AssertInherited(t *testing.T, s *stage.Stage, server *testenv.Server) {
	t.Helper()
	if site, inherits := sites.Load(s); inherits {
		assert.NoError(t, site.(inherited.Site).Data().Check(inherited.At(t.Context(), server.DB())), server.Name)
	}
}
