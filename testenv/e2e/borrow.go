package e2e

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

// loan is a deployment that the tests of a package use one after the other.
type loan struct {
	shape stage.Options
	stage *stage.Stage
	lent  bool
	spent bool
}

// loans is nil unless TestMain has called [Main].
var loans []*loan

// Main runs a package's tests, and ends the deployments that they have borrowed.
func Main(m *testing.M) {
	loans = []*loan{}
	m.Run()
	for _, l := range loans {
		Must(0, l.stage.Close())
	}
}

// Borrow lends the test a healthy deployment with these options. It starts one only if the package has none of that
// [stage.Options.Shape]. So the test must take the epoch, the history and each server's seat as it finds them, and take back what it
// changes at a server. When it ends, the chain must heal by itself: see [stage.Stage.Tidy]. With -short it skips the test.
func Borrow(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	packageSite(t)
	o.Binary = cmp.Or(o.Binary, Program(t))
	shape := o.Shape()
	at := slices.IndexFunc(loans, func(l *loan) bool { return !l.lent && reflect.DeepEqual(l.shape, shape) })
	if at < 0 {
		return BorrowNew(t, o)
	}
	l := loans[at]
	l.lendTo(t)
	restIdle()
	o.Progress = func(text string) { t.Log(text) }
	require.NoError(t, l.stage.Adapt(t.Context(), o))
	return l.stage
}

// BorrowNew is [Borrow] for a test that needs a deployment without a past. It costs no further start if it is the first of its shape.
func BorrowNew(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	site := packageSite(t)
	o.Binary = cmp.Or(o.Binary, Program(t))
	l := &loan{shape: o.Shape(), stage: start(t, site, o)}
	loans = append(loans, l)
	l.lendTo(t)
	return l.stage
}

// restIdle leaves the processor to the deployments that are in use.
func restIdle() {
	for _, l := range loans {
		if !l.lent {
			l.stage.Rest()
		}
	}
}

// Lasting starts a deployment that only [Main] ends, for a package that lends it in a way of its own, as one of two sites.
// Each test that uses it calls [Examine].
func Lasting(t *testing.T, o stage.Options) *stage.Stage {
	t.Helper()
	site := packageSite(t)
	l := &loan{stage: start(t, site, o), lent: true}
	loans = append(loans, l)
	return l.stage
}

// Spend says that the test destroys a deployment that it has borrowed. The next one to ask for its shape starts another.
func Spend(s *stage.Stage) {
	for _, l := range loans {
		if l.stage == s {
			l.spent = true
		}
	}
}

// lendTo takes the deployment back when the test ends. After a failure it is of no use to others.
func (l *loan) lendTo(t *testing.T) {
	l.lent = true
	t.Cleanup(func() {
		assertNoRace(t, l.stage)
		if !t.Failed() && !l.spent {
			assert.NoError(t, l.stage.Tidy(context.Background()), "the test must give the deployment back healthy")
		}
		showFailure(t, l.stage)
		l.lent = false
		if t.Failed() || l.spent {
			loans = slices.DeleteFunc(loans, func(other *loan) bool { return other == l })
			assert.NoError(t, l.stage.Close())
		}
	})
}

// packageSite is the inherited site of the deployments that outlast a test. Its seed comes from the package's name.
func packageSite(t *testing.T) inherited.Site {
	t.Helper()
	require.NotNil(t, loans, "the package's TestMain must call e2e.Main")
	seed := seedOf(filepath.Base(Must(os.Getwd())))
	return SiteOf(t, cmp.Or(os.Getenv(inherited.Variable), seed), packageBed)
}
