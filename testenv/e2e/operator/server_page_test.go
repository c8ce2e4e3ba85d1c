package operator

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/browser"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A viewer watches a slave through a long statement, a stopped applier, a delay, a change of the leader and a freeze. Then the
// master dies. The product is only observed, so that nothing is repaired before the page has shown it.
// "go test -artifacts" keeps the pictures.
func TestPanelServerPageTracksARealMySQLServer(t *testing.T) {
	testenv.Long(t)
	s := borrowThree(t, stage.Options{Policy: []string{"writeProbe: 0s"}}) // the test needs an idle master
	e2e.Spend(s)                                                           // the slave keeps its delay
	ctx := t.Context()
	e2e.AwaitHealthy(t, s)
	require.NoError(t, s.Client.ChangeMode(ctx, s.Product, api.ModeRequest{Mode: topology.Observe}))
	master, slave := s.Master(ctx), e2e.ServerIn(t, s, topology.Slave)
	await := func(what string, holds func(api.ServerDetails) bool) (d api.ServerDetails) {
		t.Helper()
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			var err error
			d, err = s.Client.ServerDetails(ctx, s.Product, slave.Name)
			require.NoError(t, err)
			assert.True(t, holds(d), "%+v %+v", d.Server.Behind, d.Activity)
		}, time.Minute, 200*time.Millisecond, what)
		return d
	}
	lags := func(from, to int64) func(api.ServerDetails) bool {
		return func(d api.ServerDetails) bool {
			lag := d.Server.Behind
			return lag != nil && !lag.AtLeast && lag.Ms >= from*1000 && lag.Ms <= to*1000
		}
	}
	out := e2e.Succeed(t, s, "panel", "--name", "Vic", "--role", "viewer", "--product", s.Product)
	b := browser.Open(t, strings.TrimSpace(out))
	picture := func(name string) {
		for _, look := range []browser.Look{{Scheme: "light", Width: 1280, Height: 900}, {Scheme: "dark", Width: 360, Height: 740}} {
			b.As(look)
			png := b.Get(chromedp.FullScreenshot(100))
			require.NoError(t, os.WriteFile(filepath.Join(t.ArtifactDir(), fmt.Sprintf("%s-%d.png", name, look.Width)), png, 0o644))
		}
	}
	b.Click("button")
	b.Click(fmt.Sprintf(`a[href$="/servers/%s"]`, slave.Name))
	b.Sees("Lag 0 s")

	go func() { _ = slave.Exec(ctx, "SELECT SLEEP(600), 'ada@example.com'") }()
	require.NoError(t, slave.Exec(ctx, "STOP REPLICA SQL_THREAD"))
	stopped := time.Now()
	d := await("the lag of a stopped applier grows", lags(8, 60))
	assert.LessOrEqual(t, d.Server.Behind.Ms, time.Since(stopped).Milliseconds()+1000)
	b.Sees("SQL thread stopped")
	b.Sees("SELECT `SLEEP` (?)")
	b.Holds(`!document.body.innerHTML.includes('ada@') && !document.querySelector('.orders')`)
	picture("stopped")

	require.NoError(t, slave.Exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 4"))
	require.NoError(t, slave.Exec(ctx, "START REPLICA SQL_THREAD"))
	await("a delayed replica lags by its delay", lags(3, 5))
	b.Sees("4 s, set by SOURCE_DELAY")
	require.NoError(t, s.Webs[0].Stop())
	await("the replica of an idle master has no lag", lags(0, 0))

	old := s.Leader(ctx)
	require.NoError(t, s.Client.Transfer(ctx, ""))
	require.Eventually(t, func() bool { leader := s.Leader(ctx); return leader != nil && leader != old }, time.Minute, 100*time.Millisecond)
	await("the next leader has the graphs", func(d api.ServerDetails) bool {
		return slices.ContainsFunc(d.Trends.LagSeconds.Peaks, func(peak *float64) bool { return peak != nil && *peak >= 7 })
	})

	require.NoError(t, slave.Freeze())
	b.Sees(slave.Name + " does not answer. This page shows how it was")
	b.Sees("They cannot be read now")
	picture("frozen")
	require.NoError(t, slave.Thaw())
	b.Sees("Lag 0 s")

	master.Kill()
	b.Sees("Lag unknown")
	b.Click(".back a")
	b.Sees("Commits now unknown")
	picture("product")
	assert.Empty(t, b.Complaints())
}
