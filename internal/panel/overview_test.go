package panel

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// lockHolder is a master's only long session, for which seven others wait.
type lockHolder struct{ ended []uint64 }

func (*lockHolder) Client(_ context.Context, id uint64) (topology.LongSession, error) {
	return topology.LongSession{ID: id, User: "app", Host: "10.0.7.3", TransactionMs: new(int64(60_000)), IdleMs: 60_000, Blocks: 7,
		Statement: "UPDATE `carts` SET `n` = ?"}, nil
}

func (h *lockHolder) EndClient(_ context.Context, id uint64) error {
	h.ended = append(h.ended, id)
	return nil
}

func TestLockIsSeenInTheChainAndEndedByItsButton(t *testing.T) {
	b, holder := apitest.New(), &lockHolder{}
	b.AddShop("shop")
	options := apitest.Options{Now: b.Now, Ender: holder,
		Activity: func(ctx context.Context, s topology.Server, _ time.Duration) (a topology.Activity, err error) {
			if a.Connections, a.MaxConnections = 12, 151; s.Seat == topology.Master {
				session, _ := holder.Client(ctx, 77)
				a.Sessions = []topology.LongSession{session, {ID: 78, User: "failoverd_dump", Own: true}}
			}
			return a, nil
		}}
	options.Control = apitest.NewService(b, options)
	options.Control.Application.Read = func(context.Context, topology.Server, bool) (topology.Counters, error) {
		return topology.Counters{Transactions: 4 * b.Now().Unix(), OwnCommits: 3 * b.Now().Unix()}, nil
	}
	_, err := options.Control.Sessions.List(t.Context(), "shop")
	require.NoError(t, err)
	for range 3 {
		b.Pass(5 * time.Second)
		live, err := b.Live(t.Context(), "shop", false)
		require.NoError(t, err)
		options.Control.Application.Look(t.Context(), live.Case.Assess())
	}
	w := worldOf(t, apitest.NewHandler(b, options))
	w.ahead = time.Until(b.Now())

	const form = "/products/shop/kill?server=db1&session=77"
	page := w.page("/products/shop")
	assert.Contains(t, words(page), "db1 master a waits for a lock connections 12/151")
	assert.Contains(t, words(page), "Commits now 1/s", "without failoverd's own")
	assert.Contains(t, words(page), "7 sessions waiting for it")
	assert.Contains(t, page, `id="remedy" href="/products/shop/kill?server=db1&amp;session=77"`)
	assert.Contains(t, words(w.page(form)), "Session 77 of app@10.0.7.3 at db1 is ended")
	assert.Contains(t, words(w.page(form)), "Last statement: UPDATE `carts` SET `n` = ?")
	assert.Empty(t, holder.ended, "the form is a dry run")
	for _, path := range []string{"/machines", "/", "/products/shop/servers/db1"} {
		assert.Contains(t, w.page(path), "waits for a lock", path)
		assert.NotContains(t, w.page(path), "takes writes", path)
	}
	atServer := w.page("/products/shop/servers/db1")
	assert.Contains(t, atServer, `id="remedy" href="/products/shop/kill?server=db1&amp;session=77"`)
	assert.Contains(t, words(atServer), "Connections 12 of 151 Disks unknown")
	for _, page := range []string{page, atServer} {
		assert.Contains(t, words(page), "id 78 failoverd_dump failoverd’s own")
		assert.NotContains(t, page, "session=78")
	}

	var shown []byte
	submit := func() int {
		answer, err := http.PostForm(w.panel.URL+form, url.Values{"server": {"db1"}, "session": {"77"}, "reason": {"forgotten"},
			"epoch": {"1"}, "plan": {"0"}})
		require.NoError(t, err)
		defer answer.Body.Close()
		shown, err = io.ReadAll(answer.Body)
		require.NoError(t, err)
		return answer.StatusCode
	}
	w.person.Role = journal.Viewer
	assert.NotContains(t, w.page("/products/shop"), "/kill")
	assert.NotContains(t, w.page("/products/shop/servers/db1"), "/kill")
	assert.Equal(t, http.StatusForbidden, submit())
	w.person.Role = journal.Operator
	assert.Equal(t, http.StatusOK, submit())
	assert.Equal(t, []uint64{77}, holder.ended)
	assert.Contains(t, words(string(shown)), "at db1 was ended.")
	assert.Contains(t, words(string(shown)), "may show the problem for another 20 s", "else the reader ends a second session")
	assert.Contains(t, words(w.page("/history")), "session 77 of app@10.0.7.3: forgotten")
}

func TestServerPageHasItsDisks(t *testing.T) {
	disks := api.Disks{{Holds: api.DataFiles, FreeBytes: 5e9, SizeBytes: 100e9}}
	figures := newLoadView(api.Server{Disks: disks}, api.ActivityReading{}, true)
	assert.Equal(t, []cardFigure{{"Connections", "unknown", false}, {"Disk of the data", "5 GB of 100 GB free", true}}, figures)
}

func TestMaintenanceShowsItsEnd(t *testing.T) {
	w := newWorld(t, "shop")
	const form = "/products/shop/maintenance"
	until := "until " + w.backend.Now().Add(30*time.Minute).UTC().Format("2006-01-02 15:04")
	_, body, plan := w.post(form, filled(w.page(form), "server", "db3", "reason", "disk", "for", "30m"))
	require.NotEmpty(t, plan, body)
	w.backend.Finish("shop")
	w.ahead += maxStatusAge
	for _, path := range []string{plan, "/products/shop", "/products/shop/servers/db3"} {
		assert.Contains(t, words(w.page(path)), until, path)
	}
}

func TestFleetDoesNotCountUnknownWritesAsStopped(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Lose()
	assert.Contains(t, words(w.page("/")), "Whether writes work is unknown for 1 of 1 product.")
}
