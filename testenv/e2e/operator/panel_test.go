package operator

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/browser"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A person switches over in the panel that a watcher serves, there with the mouse and back with
// the keyboard, while web servers write. Then the master dies, and an open page shows who took over.
// At last the page's own watcher dies.
func TestSwitchoversFromThePanelLoseNoWrite(t *testing.T) {
	testenv.Long(t)
	// The pages must show no earlier failover. The load lets writes meet each step of a switchover.
	s := e2e.NewStage(t, stage.Options{Webs: 2, Rate: 100})
	ctx := t.Context()
	e2e.AwaitHealthy(t, s)
	e2e.AwaitWrites(t, s, 1)
	out := e2e.Succeed(t, s, "panel", "--name", "Ada")
	b := browser.Open(t, strings.TrimSpace(out))
	b.Click("button")
	b.Sees("Writes work in 1 of 1 product.")

	b.Click(`a[href="/products/` + s.Product + `"]`)
	b.Sees("What you can do")
	b.Click(`a[href$="/switchover"]`)
	b.Sees("What will be done")
	b.Do(chromedp.SendKeys("#reason", "by mouse"), chromedp.SendKeys("#name", s.Product))
	b.Click("form.order button[name=when]")
	b.Sees("stopped for at least")
	e2e.AwaitWrites(t, s, 2)

	e2e.AwaitHealthy(t, s)
	b.Sees("Post-mortem as Markdown") // the plan has ended, and its page is not loaded again
	b.Click(`a[href="/products/` + s.Product + `"]`)
	b.Sees("What you can do")
	b.TabTo("Switch over…")
	b.Press(kb.Enter)
	b.Sees("What will be done")
	b.TabTo("reason")
	b.Press("by keyboard")
	b.TabTo("name")
	b.Press(s.Product)
	b.Press(kb.Enter)
	b.Sees("stopped for at least")
	e2e.AwaitWrites(t, s, 3)

	e2e.AwaitHealthy(t, s)
	b.Sees("Post-mortem as Markdown")
	b.Click(`a[href="/"]`)
	b.Sees("Writes work in 1 of 1 product.")
	s.Master(ctx).Kill()
	b.Sees("1 product failed over.")
	b.Holds(`!document.querySelector('.tile .master').innerHTML.includes('class="mark"')`)
	b.Sees("took over.")
	b.Sees("Writes work Yes.")
	e2e.AwaitWrites(t, s, 4)
	assert.Empty(t, b.Complaints())

	for _, w := range s.Webs {
		require.NoError(t, w.Stop())
	}
	judged, err := ledger.JudgeServer(ctx, s.Master(ctx), e2e.Ledgers(t, s)...)
	require.NoError(t, err)
	t.Logf("%+v", judged)
	assert.NotZero(t, judged.Acked)
	assert.Empty(t, judged.Lost)
	assert.Empty(t, judged.Phantom)
	entries, err := s.Promotions(ctx)
	require.NoError(t, err)
	for i, why := range []string{"by mouse", "by keyboard"} {
		assert.Equal(t, []string{"Ada", "panel", why}, []string{entries[i].Actor, entries[i].Via, entries[i].Why})
	}

	var others []string
	for _, w := range s.Watchers {
		if strings.HasPrefix(out, w.API+"/") {
			w.Kill()
		} else {
			others = append(others, w.Name)
		}
	}
	b.Sees("Not live. This page has lost its watcher")
	b.Sees("Try another watcher: " + strings.Join(others, ", ") + ".")
}
