package panel

import (
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// post sends a form as a browser does, and returns the answer without following it.
func (w *world) post(path string, form url.Values, headers ...string) (status int, body, to string) {
	w.t.Helper()
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, w.panel.URL+path, strings.NewReader(form.Encode()))
	require.NoError(w.t, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(request)
	require.NoError(w.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(w.t, err)
	return answer.StatusCode, string(text), answer.Header.Get("Location")
}

// filled is the form of a page with its hidden fields, and these in addition.
func filled(page string, fields ...string) url.Values {
	form := url.Values{}
	for _, hidden := range regexp.MustCompile(`type="hidden" name="([^"]+)" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		form.Set(hidden[1], hidden[2])
	}
	for i := 0; i < len(fields); i += 2 {
		form.Set(fields[i], fields[i+1])
	}
	return form
}

func TestSwitchoverFormStartsThePlanAndShowsItsProgress(t *testing.T) {
	w := newWorld(t, "shop")
	page := w.page("/products/shop/switchover")
	text := words(page)
	assert.Contains(t, text, "db2 candidate b possible")
	assert.Contains(t, text, "db3 slave c not possible")
	assert.Contains(t, text, "db1 becomes read-only, and db2 executes the rest")
	status, _, to := w.post("/products/shop/switchover", filled(page, "server", "db2", "reason", "new <kernel>", "name", "shop"))
	require.Equal(t, http.StatusSeeOther, status)
	assert.Equal(t, "/plans/1", to)
	assert.Contains(t, words(w.page(to)), "Switchover from db1 to db2 plan 1 New &lt;kernel&gt;. By ada.")
	heard := w.open(to, "")
	for range 6 {
		w.backend.Step("shop", "", 20)
	}
	w.backend.Finish("shop")
	for c := range heard {
		if c.name == "reload" {
			break
		}
	}
	assert.Contains(t, words(w.page(to)), "Writes stopped for at least 40 ms")
	p, _ := w.backend.Product("shop")
	assert.Equal(t, "db2", p.Chain.Master())
	history := w.backend.State().History
	assert.Equal(t, "panel", history[len(history)-1].Via)
	assert.Equal(t, "ada", history[len(history)-1].Actor)
}

func TestSecondOfTwoConflictingSwitchoversIsRefused(t *testing.T) {
	w := newWorld(t, "shop")
	seen := w.page("/products/shop/switchover") // by bob
	_, _, _ = w.post("/products/shop/switchover", filled(seen, "server", "db2", "reason", "kernel", "name", "shop"))
	w.person.Name = "bob"
	mine := filled(seen, "server", "db2", "reason", "disk", "name", "shop")
	status, body, _ := w.post("/products/shop/switchover", mine)
	assert.Equal(t, http.StatusConflict, status)
	assert.Contains(t, words(body), "Somebody was faster: ada requested a switchover from db1 to db2, &#34;kernel&#34;")
	w.backend.Finish("shop")
	status, body, _ = w.post("/products/shop/switchover", mine)
	assert.Equal(t, http.StatusConflict, status)
	assert.Contains(t, words(body), "The chain is at epoch 2 by now, not 1")
	assert.Contains(t, words(body), "Somebody was faster: ada requested a switchover from db1 to db2 at 2026-11-22")
}

func TestRefusedFormSubmissionChangesNothing(t *testing.T) {
	good := []string{"server", "db2", "reason", "kernel", "name", "shop"}
	viewer := login.Person{Name: "eve", Role: journal.Viewer}
	for name, c := range map[string]struct {
		person  login.Person
		path    string
		fields  []string
		headers []string
		status  int
		says    string
	}{
		"a viewer": {person: viewer, fields: good, status: http.StatusForbidden, says: "takes the role operator, and you are viewer"},
		"an operator, a mode": {person: login.Person{Name: "bob", Role: journal.Operator}, path: "/products/shop/observe", fields: good,
			status: http.StatusForbidden, says: "takes the role admin"},
		"an operator, a loss": {person: login.Person{Name: "bob", Role: journal.Operator}, path: "/products/shop/rebuild",
			fields: append(good, "accept", "1"), status: http.StatusForbidden, says: "takes the role admin"},
		"a viewer, no epoch": {person: viewer, fields: append(good, "epoch", "x"), status: http.StatusForbidden,
			says: "takes the role operator"},
		"another's product": {person: login.Person{Name: "bob", Role: journal.Admin, Products: []string{"blog"}}, fields: good,
			status: http.StatusNotFound, says: "no product"},
		"no reason": {person: admin, fields: []string{"server", "db2", "name", "shop"}, status: http.StatusBadRequest,
			says: "Write a reason"},
		"no name": {person: admin, fields: []string{"server", "db2", "reason", "kernel"}, status: http.StatusBadRequest,
			says: "Type shop"},
		"no server": {person: admin, fields: []string{"name", "shop", "reason", "kernel"}, status: http.StatusBadRequest,
			says: "Choose a server"},
		"no epoch":     {person: admin, fields: append(good, "epoch", "0"), status: http.StatusBadRequest, says: "not complete"},
		"an odd epoch": {person: admin, fields: append(good, "epoch", "-1"), status: http.StatusBadRequest, says: "not complete"},
		"an old epoch": {person: admin, fields: append(good, "epoch", "7"), status: http.StatusConflict,
			says: "at epoch 1 by now, not 7"},
		"an impossible target": {person: admin, fields: append(good, "server", "db4"), status: http.StatusConflict, says: "db4"},
		"another site": {person: admin, fields: good, headers: []string{"Sec-Fetch-Site", "cross-site"}, status: http.StatusForbidden,
			says: "cross-origin"},
		"10 MB": {person: admin, fields: append(good, "reason", strings.Repeat("x", 10<<20)),
			status: http.StatusRequestEntityTooLarge, says: "Nothing was changed"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "shop")
			before := w.backend.State()
			form := filled(w.page("/products/shop/switchover"), c.fields...)
			w.person = c.person
			if c.path == "" {
				c.path = "/products/shop/switchover"
			}
			status, body, _ := w.post(c.path, form, c.headers...)
			assert.Equal(t, c.status, status)
			assert.Contains(t, words(body), c.says)
			assert.Equal(t, before, w.backend.State())
			if c.status == http.StatusBadRequest && strings.Contains(strings.Join(c.fields, " "), "reason") {
				assert.Contains(t, body, `value="kernel"`, "what was typed stays")
			}
		})
	}
}

func TestEachRequestFormPerformsItsAction(t *testing.T) {
	for name, c := range map[string]struct {
		views  []topology.View
		before *journal.Command
		server string
		want   string // the kind of the plan, or the entry in the history
	}{
		"maintenance": {server: "db3", want: "maintain"},
		"raise":       {server: "db3", want: "raise"},
		"failover":    {server: "db2", want: "failover", views: apitest.DeadMasterViews("shop")},
		"dead":        {server: "db3", want: "maintain", views: apitest.LostViews("shop", "db3")},
		"pause":       {want: "pause"},
		"resume": {want: "resume",
			before: &journal.Command{Pause: &journal.SetPause{Product: "shop", Pause: &topology.Pause{Actor: "bob", Reason: "rack"}}}},
		"observe": {want: "mode observe"},
		"auto":    {want: "mode auto", before: &journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: topology.Observe}}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "shop")
			w.backend.Runs = true
			if c.before != nil {
				w.backend.Must(*c.before)
			}
			if c.views != nil {
				w.backend.See("shop", c.views...)
			}
			path := "/products/shop/" + name
			assert.Contains(t, w.page("/products/shop"), `href="`+path+`"`, "the order has a button")
			page := w.page(path)
			status, body, _ := w.post(path, filled(page, "server", c.server, "reason", "kernel", "name", "shop", "for", ""))
			require.Equal(t, http.StatusSeeOther, status, words(body))
			history := w.backend.State().History
			last := history[len(history)-1]
			assert.Equal(t, c.want, last.What)
			assert.Equal(t, "ada", last.Actor)
		})
	}
}

func TestSwitchoverFormCanScheduleForLater(t *testing.T) {
	w := newWorld(t, "shop")
	form := filled(w.page("/products/shop/switchover"), "server", "db2", "reason", "kernel", "name", "shop", "at", "2026-11-23T03:00")
	status, _, to := w.post("/products/shop/switchover", form)
	require.Equal(t, http.StatusSeeOther, status)
	assert.Contains(t, words(w.page(to)), "Switchover to db2 at 2026-11-23 03:00:00 UTC, scheduled by ada: kernel.")
	status, _, to = w.post("/products/shop/cancel-switchover", filled(w.page("/products/shop/cancel-switchover")))
	require.Equal(t, http.StatusSeeOther, status)
	assert.NotContains(t, words(w.page(to)), "scheduled by ada")
	form.Set("at", "tomorrow")
	status, body, _ := w.post("/products/shop/switchover", form)
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Contains(t, words(body), "is not a time")
}

func TestFailoverFormShowsDataLossOnlyToAdmins(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.See("shop", apitest.LostViews("shop", "db1", "db2")...)
	page := w.page("/products/shop/failover")
	assert.Contains(t, words(page), "db3 slave c possible, but data is lost")
	assert.Contains(t, words(page), "TWO MASTERS")
	form := filled(page, "server", "db3", "reason", "both burnt", "name", "shop")
	status, body, _ := w.post("/products/shop/failover", form)
	assert.Equal(t, http.StatusConflict, status, "the loss is not accepted")
	assert.Contains(t, words(body), "Refused, nothing was changed")
	form.Set("accept", "1")
	status, _, to := w.post("/products/shop/failover", form)
	assert.Equal(t, http.StatusSeeOther, status)
	assert.Contains(t, words(w.page(to)), "Failover from db1 to db3")
}

func TestProductPageExplainsWhyARequestIsImpossible(t *testing.T) {
	w := newWorld(t, "shop")
	text := words(w.page("/products/shop"))
	assert.Regexp(t, `What you can do Switch over….*Not possible now .*Fail over Master db1 takes writes`, text)
	w.person.Role = journal.Viewer
	assert.Contains(t, words(w.page("/products/shop")), "Switch over It takes the role operator. You are viewer.")
	status, _ := w.get("/products/shop/switchover")
	assert.Equal(t, http.StatusForbidden, status)
}
