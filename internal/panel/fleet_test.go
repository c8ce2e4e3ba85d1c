package panel

import (
	"fmt"
	"net/http"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestFleetPageListsTheMostUrgentProductsFirst(t *testing.T) {
	w := newWorld(t, "blog", "shop", "wiki")
	w.backend.See("wiki", apitest.LostViews("wiki", "db1", "db2")...)
	text := words(w.page("/"))
	assert.Regexp(t, `1 needs you.*2 healthy.*wiki Needs you.*Master db1 has failed.*none can be promoted.*`+
		`db2 does not answer.*blog Healthy.*shop Healthy`, text)
}

func TestSearchFindsProductsServersZonesAndStates(t *testing.T) {
	w := newWorld(t, "blog", "shop", "wiki")
	w.backend.See("wiki", apitest.LostViews("wiki", "db3")...)
	for query, want := range map[string]string{"SHOP": "1 product of 3", "risk": "1 product of 3", "10.0.0.4": "3 products of 3",
		"db1+wi": "1 product of 3", "nothing": "0 products of 3"} {
		assert.Contains(t, words(w.page("/?q="+query)), want+" found", query)
	}
}

func TestUsersSeeOnlyTheirOwnProducts(t *testing.T) {
	w := newWorld(t, "blog", "shop")
	w.person = login.Person{Name: "eve", Role: journal.Viewer, Products: []string{"blog"}}
	text := words(w.page("/"))
	assert.Contains(t, text, "1 healthy")
	assert.NotContains(t, text, "shop")
	for _, path := range []string{"/products/shop", "/products/shop/explanation", "/products/none"} {
		status, body := w.get(path)
		assert.Equal(t, http.StatusNotFound, status, path)
		assert.Contains(t, words(body), "or you may not see it")
	}
	w.person = login.Person{}
	assert.NotContains(t, words(w.page("/")), "blog", "nobody sees nothing")
}

func TestFleetPageAllocationsGrowLinearlyWithProducts(t *testing.T) {
	shows := func(products int) uint64 {
		w := newWorld(t)
		for i := range products {
			w.backend.AddShop(fmt.Sprintf("shop-%03d", i))
		}
		w.pages = New(Config{Client: w.client, ServedBy: "w1", Now: w.backend.Now, leaderWithin: time.Minute}) // for a busy machine
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		first := w.page("/") // a later one may come from a cache, or not
		runtime.ReadMemStats(&after)
		require.Contains(t, words(first), fmt.Sprint(products, " healthy"))
		t.Logf("%d products: %d allocations", products, after.Mallocs-before.Mallocs)
		return after.Mallocs - before.Mallocs
	}
	few := shows(20)
	assert.Less(t, shows(200), 30*few, "ten times as many; were each compared with all others, it would be a hundred times as much")
}

func TestFleetPageFlagsAnUnreachableWatcher(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Members[2].LastContactMs = 18_000
	assert.Contains(t, words(w.page("/")), "1 needs you 0 healthy")
	assert.Contains(t, words(w.page("/")), "2 of 3 watchers answer.")
	assert.Contains(t, words(w.page("/history")), "2 of 3 watchers answer : w3 does not answer")
	assert.Contains(t, words(w.page("/watchers")), "w1 leads 10.0.0.11:7481 w2 follows 10.0.0.12:7481 w3 does not answer")
}

func TestFleetPageShowsNothingAsHealthyWithoutALeader(t *testing.T) {
	w := newWorld(t, "shop")
	w.backend.Lose()
	text := words(w.page("/"))
	assert.Contains(t, text, "NOT LIVE – Fleet")
	assert.Contains(t, text, "1 needs you 0 healthy")
	assert.Contains(t, text, "No failover is possible")
	assert.NotContains(t, text, "Healthy")
}

func TestProblemBannerListsOnlyTheUsersProducts(t *testing.T) {
	products := []string{"a1", "a2", "a3", "a4", "shop"}
	w := newWorld(t, products...)
	for _, name := range products {
		w.backend.See(name, apitest.LostViews(name, "db1", "db2")...)
	}
	assert.Contains(t, words(w.page("/history")), "a3 (master dead, nobody can be promoted) and 2 more")
	w.person.Products = []string{"shop"}
	assert.Contains(t, words(w.page("/history")), "Attention: shop (master dead, nobody can be promoted) As of")
}
