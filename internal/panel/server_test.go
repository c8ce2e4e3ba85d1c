package panel

import (
	"context"
	"errors"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// sampleActivity is a report that runs long, and a transaction that its client forgot.
func sampleActivity(context.Context, topology.Server, time.Duration) (topology.Activity, error) {
	accounts := []topology.AccountSessions{{User: "app", Sessions: 204, Idle: 187}, {User: "reports", Sessions: 8, Idle: 7}}
	return topology.Activity{Connections: 212, MaxConnections: 2000, Accounts: accounts, Sessions: []topology.LongSession{
		{ID: 8812, User: "reports", Host: "10.0.7.21", Database: "shop", State: "executing", StatementMs: new(int64(214_000)),
			Statement: "SELECT `customer_id` , SUM ( `total` ) FROM `orders` WHERE `created` > ? GROUP BY `customer_id`"},
		{ID: 9140, User: "app", Host: "10.0.7.3", TransactionMs: new(int64(31_000)), Statement: "SELECT * FROM `carts` WHERE `id` = ?"},
	}}, nil
}

// recordHour gives each product a last hour with a busy time, in which its slave fell behind, and minutes without probes.
func (w *world) recordHour() {
	const apart = 5 // seconds
	executed := []int64{1000}
	for i := range 3600 / apart {
		rate := 180 + int64(i*i%37+i/24%5*14)
		if i > 430 && i < 470 {
			rate += 540
		}
		executed = append(executed, executed[i]+rate*apart)
	}
	seen := map[string]topology.View{}
	for name := range w.backend.State().Products {
		live, err := w.backend.Live(w.t.Context(), name, false)
		require.NoError(w.t, err)
		seen[name] = live.Case.Views[0]
	}
	w.backend.Clock = w.backend.Clock.Add(-time.Hour)
	for i := range 3600 / apart {
		w.backend.Clock = w.backend.Clock.Add(apart * time.Second)
		w.control.Application.Read = func(context.Context, topology.Server, bool) (topology.Counters, error) {
			return topology.Counters{Transactions: executed[i], Commits: executed[i], CommitMicros: 1800*executed[i] + int64(i*i%97)*4000}, nil
		}
		for name := range seen {
			live, err := w.backend.Live(w.t.Context(), name, false)
			require.NoError(w.t, err)
			w.control.Application.Look(w.t.Context(), live.Case.Assess())
		}
		w.control.RecordTrends(func(product string) topology.View {
			view := topology.View{Sightings: map[string]topology.Sighting{}}
			for name, s := range seen[product].Sightings {
				if s.Facts == nil || i > 150 && i < 180 {
					continue
				}
				f, at := *s.Facts, i
				if strings.HasSuffix(name, "3") {
					at -= max(0, min((i-430)/4, (550-i)/8))
				}
				f.Executed = gtidset.Span(apitest.Facts()["db1"].UUID, 1, executed[at])
				if s.Facts, s.FactsAge = &f, 0; i < 700 { // who is dead now died lately
					s.Contact = topology.Answered
				}
				view.Sightings[name] = s
			}
			return view
		})
	}
}

// viewsWith are the healthy views of the shop with other facts of one server.
func viewsWith(server string, change func(*topology.Facts)) []topology.View {
	views := apitest.HealthyViews("shop")
	f := apitest.Facts()[server]
	change(&f)
	for _, v := range views {
		v.Sightings[server] = topology.Sighting{Server: server, Contact: topology.Answered, Facts: &f}
	}
	return views
}

// worldReading is a shop whose long sessions come from read.
func worldReading(t *testing.T, read func() (topology.Activity, error)) *world {
	b := apitest.New()
	b.AddShop("shop")
	w := worldOf(t, apitest.NewHandler(b, apitest.Options{Now: b.Now,
		Activity: func(context.Context, topology.Server, time.Duration) (topology.Activity, error) { return read() }}))
	w.backend = b
	return w
}

func TestServerPageShowsStateSettingsAndStatements(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "shop")
	views := viewsWith("db3", func(f *topology.Facts) {
		f.Link.SQL, f.Link.SQLError = topology.Off, "error 1032: no such row"
		f.Settings = map[string]string{"sync_binlog": "0", "max_connect_errors": "100"}
	})
	w.backend.See("shop", views...)
	for range 43 {
		w.backend.Clock = w.backend.Clock.Add(time.Second)
		w.control.RecordTrends(func(string) topology.View { return views[0] })
	}
	page := html.UnescapeString(words(w.page("/products/shop/servers/db3")))
	for _, says := range []string{"Lag at least 42 s Not executed 7 transactions", "Source db2 10.0.0.2:3306", "IO thread running",
		"does not apply Error 1032: no such row", "SQL thread stopped", ":994-1000", "sync_binlog 0", "SET PERSIST sync_binlog = 1",
		"SET PERSIST max_connect_errors = 1000000", "Running for 214 s id 8812 reports@10.0.7.21 database shop executing SELECT",
		"Idle, in a transaction for 31 s", "Replication lag now 42 s",
		"innodb_buffer_pool_size differs 2G db1 has 4G db2 has 4G db4 has 4G copy unknown", "max_connections 2000 SET PERSIST the same"} {
		assert.Contains(t, page, says)
	}
	assert.Equal(t, 1, strings.Count(page, "1032: no such row"))
	assert.Contains(t, words(w.page("/products/shop")), "at least 42 s 8.4.6")
	assert.Contains(t, words(w.page("/products/shop/servers/db1")), "each commit waits for 1 acknowledgement")

	status, body := w.get("/products/shop/servers/db9")
	assert.Equal(t, http.StatusNotFound, status)
	assert.Contains(t, body, "has no server")
}

func TestServerPageReportsADeadServerWithoutQueryingIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		w := worldReading(t, func() (topology.Activity, error) {
			reads.Add(1)
			return topology.Activity{}, nil
		})
		heard := w.open("/products/shop/servers/db2", "")
		w.backend.See("shop", apitest.LostViews("shop", "db1", "db2")...)
		until(t, heard, "db2 does not answer. This page shows how it was 4")
		before := reads.Load()
		assert.Contains(t, words(w.page("/products/shop/servers/db1")), "They cannot be read now: the server does not answer.")
		assert.Equal(t, before, reads.Load())
		page := words(w.page("/products/shop/servers/db2"))
		assert.Contains(t, page, "IO thread was running")
		assert.Contains(t, page, "No statement or transaction was older")
		assert.Contains(t, words(w.page("/products/shop/servers/db4")), "Lag unknown", "its master is dead")
	})
}

func TestServerPageNeedsNoLoginAndLeavesAPromotionAlone(t *testing.T) {
	t.Parallel()
	for says, change := range map[string]func(*topology.Facts){
		"it was asked":                func(f *topology.Facts) { f.ConnectionsFull, f.LoginsHeldBy = true, "session 12" },
		"the master is being changed": nil,
	} {
		w := worldReading(t, func() (topology.Activity, error) { return topology.Activity{}, errors.New("it was asked") })
		if change == nil {
			switchOver(t, w.backend, "shop", "db2")
		} else {
			w.backend.See("shop", viewsWith("db1", change)...)
		}
		assert.Contains(t, words(w.page("/products/shop/servers/db1")), "They cannot be read now: "+says)
	}
}

func TestServerPageEscapesHTMLInStatements(t *testing.T) {
	t.Parallel()
	const markup = `<img src=x onerror="alert(1)">`
	w := worldReading(t, func() (topology.Activity, error) {
		return topology.Activity{Sessions: []topology.LongSession{{User: markup, Database: markup, Statement: markup}}}, nil
	})
	page := w.page("/products/shop/servers/db1")
	assert.Equal(t, 3, strings.Count(page, html.EscapeString(markup)))
	assert.NotContains(t, page, markup)
}

func TestServerPageExplainsWhyItHasNoDetails(t *testing.T) {
	t.Parallel()
	b := apitest.New()
	b.AddShop("shop")
	watcher := apitest.NewHandler(b, apitest.Options{Now: b.Now})
	w := worldOf(t, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/servers/") || strings.HasSuffix(r.URL.Path, "/trends") {
			rw.WriteHeader(http.StatusNotFound)
			return
		}
		watcher.ServeHTTP(rw, r)
	}))
	page := words(w.page("/products/shop/servers/db3"))
	assert.Contains(t, page, "The watchers give no server details")
	assert.Contains(t, page, "db3 replicates")
	assert.Contains(t, page, "Start maintenance of db3")
	assert.NotContains(t, page, "No statement")
	until(t, w.open("/products/shop", "0"), "The watchers give no graphs")
}

func TestServerPageOffersOnlyApplicableRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "shop", "wiki")
	offered := func(server string) (addresses []string) {
		for _, match := range regexp.MustCompile(`<li><a id="/products/shop/([^"]+)"`).FindAllStringSubmatch(
			w.page("/products/shop/servers/"+server), -1) {
			addresses = append(addresses, match[1])
		}
		return addresses
	}
	assert.Equal(t, []string{"switchover"}, offered("db1"))
	assert.Equal(t, []string{"switchover?server=db2", "maintenance?server=db2"}, offered("db2"))
	assert.Equal(t, []string{"switchover?server=db3", "maintenance?server=db3", "raise?server=db3"}, offered("db3"))
	assert.Regexp(t, `value="db3" required checked`, w.page("/products/shop/maintenance?server=db3"))
	assert.NotContains(t, w.page("/products/shop/maintenance?server=db1"), "required checked", "no other server stands in")
	for _, o := range requestKinds {
		assert.Equal(t, o.servers != nil, serverButtonTitles[o.name] != "", o.name)
	}

	w.person = login.Person{Name: "vic", Role: journal.Viewer, Products: []string{"shop"}}
	assert.Empty(t, offered("db3"))
	status, _ := w.get("/products/wiki/servers/db3")
	assert.Equal(t, http.StatusNotFound, status)
}

func TestPagesLinkToTheServersThatTheyShow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "shop")
	for _, path := range []string{"/", "/machines", "/products/shop", "/products/shop/explanation", "/products/shop/servers/db2"} {
		assert.Contains(t, w.page(path), fmt.Sprintf("href=%q", serverURL("shop", "db3")), path)
	}
}
