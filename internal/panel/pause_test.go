package panel

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestFormThatWasOpenAlreadyShortensOnlyWhenTicked(t *testing.T) {
	for path, fields := range map[string][]string{
		"/products/shop/pause":       {},
		"/products/shop/maintenance": {"server", "db3"},
		"/products/shop/ack":         {"kind", "observed"},
		"/brake":                     {"mode", "on"},
	} {
		t.Run(path, func(t *testing.T) {
			w := newWorld(t, "shop")
			w.backend.Runs = true
			w.backend.Must(journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: topology.Observe}})
			page := w.page(path)
			assert.NotContains(t, page, `name="shorten"`)
			status, body, _ := w.post(path, filled(page, append(fields, "reason", "rack", "for", "")...))
			require.Equal(t, http.StatusSeeOther, status, words(body))
			before := w.backend.State()

			second := filled(page, append(fields, "reason", "kernel", "for", "30m")...)
			status, body, _ = w.post(path, second)
			assert.Equal(t, http.StatusConflict, status)
			assert.Regexp(t, `by ada.*rack\), set to last until .*, and this would end it at`, words(body))
			assert.Contains(t, body, `name="shorten"`)
			require.Equal(t, before, w.backend.State())

			second.Set("shorten", "1")
			status, body, _ = w.post(path, second)
			assert.Equal(t, http.StatusSeeOther, status, words(body))
			assert.NotEqual(t, before, w.backend.State())
		})
	}
}

func TestFormThatWasOpenAlreadyEndsNothingThatItDidNotShow(t *testing.T) {
	for start, end := range map[string]string{"pause": "resume", "maintenance": "end-maintenance"} {
		t.Run(end, func(t *testing.T) {
			w := newWorld(t, "shop")
			w.backend.Runs = true
			begin := func(reason, length string) {
				status, body, _ := w.post("/products/shop/"+start, filled("", "epoch", "1", "plan", "0", "server", "db3", "reason", reason,
					"for", length))
				require.Equal(t, http.StatusSeeOther, status, words(body))
			}
			begin("rack", "30m")
			page := w.page("/products/shop/" + end)
			assert.Regexp(t, `This ends the .*rack\), set to last until 20`, words(page))
			begin("kernel", "")
			before := w.backend.State()

			status, body, _ := w.post("/products/shop/"+end, filled(page, "server", "db3"))
			assert.Equal(t, http.StatusConflict, status)
			assert.Regexp(t, `Since this form was loaded, there is the .*kernel\), set to last until further notice`, words(body))
			require.Equal(t, before, w.backend.State())

			status, body, _ = w.post("/products/shop/"+end, filled(body, "server", "db3"))
			assert.Equal(t, http.StatusSeeOther, status, words(body))
		})
	}
}

func TestSecondPauseFormNamesTheFirstPauseInABrowser(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "shop")
	s := openSite(t, w)
	s.visit("/products/shop/pause")
	s.Do(chromedp.SendKeys("#reason", "kernel"), chromedp.SetValue("#for", "30m"))
	bobs := &topology.Pause{Actor: "bob", Reason: "<b>rack</b> move"}
	w.backend.Must(journal.Command{Pause: &journal.SetPause{Product: "shop", Pause: bobs}})
	s.Click("form.order button")
	s.Sees("There is the pause by bob (<b>rack</b> move), set to last until further notice")
	assert.Equal(t, bobs, w.backend.State().Products["shop"].Chain.Pause)
	accessible(t, s.Browser, "a refused pause")

	s.Click("input[name=shorten]")
	s.Click("form.order button")
	s.Sees("This has replaced the pause by bob")
	assert.NotZero(t, w.backend.State().Products["shop"].Chain.Pause.Until)

	s.visit("/products/shop/resume")
	s.Sees("This ends the pause by ada (kernel)")
	accessible(t, s.Browser, "the end of a pause")
	s.Click("form.order button")
	s.Sees("The pause was ended. It was the pause by ada (kernel)")
}
