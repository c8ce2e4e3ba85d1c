package panel

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestProblemIsAcknowledgedByThoseWhoMay(t *testing.T) {
	t.Parallel()
	operator := login.Person{Name: "ada", Role: journal.Operator}
	limited := login.Person{Name: "ada", Role: journal.Operator, Products: []string{"shop"}}
	for name, c := range map[string]struct {
		person       login.Person
		kind, reason string
		button       bool
		want         int
	}{
		"an operator":                      {operator, "server-missing", "new disk", true, http.StatusSeeOther},
		"a problem of all products":        {operator, "store-failing", "new disk", true, http.StatusSeeOther},
		"the product's operator":           {limited, "server-missing", "new disk", true, http.StatusSeeOther},
		"the same, for all products":       {limited, "store-failing", "new disk", false, http.StatusForbidden},
		"the same, without a kind":         {limited, "", "new disk", false, http.StatusBadRequest},
		"a viewer":                         {login.Person{Name: "ada", Role: journal.Viewer}, "server-missing", "x", false, http.StatusForbidden},
		"without a reason":                 {operator, "server-missing", " ", true, http.StatusBadRequest},
		"a problem that is over meanwhile": {operator, "paused", "new disk", false, http.StatusConflict},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "shop")
			w.person, w.backend.StoreErr = c.person, errors.New("503 Slow Down")
			w.backend.See("shop", apitest.LostViews("shop", "db3")...)
			assert.Equal(t, c.button, strings.Contains(w.page("/products/shop"), `/ack?kind=`+c.kind+`"`))
			status, body, _ := w.post("/products/shop/ack", url.Values{"kind": {c.kind}, "reason": {c.reason}, "epoch": {"1"}, "plan": {"0"}})
			assert.Equal(t, c.want, status, words(body))
			assert.Equal(t, c.want == http.StatusSeeOther, strings.Contains(words(w.page("/products/shop")), "Acknowledged by ada"))
		})
	}
}

func TestSharedProblemBuriesNoProductOfTheFleet(t *testing.T) {
	w := newWorld(t, "blog", "shop", "wiki")
	w.backend.StoreErr = errors.New("503 Slow Down")
	w.backend.See("wiki", apitest.LostViews("wiki", "db3", "db4")...)
	page := w.page("/")
	assert.Equal(t, 1, strings.Count(page, `class="tile needs wide"`))
	assert.Regexp(t, "wiki Needs you.*blog Needs you auto The object store", words(page))
}
