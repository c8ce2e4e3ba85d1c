package panel

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
)

func TestAdminCanSetTheFailoverBrake(t *testing.T) {
	w := newWorld(t, "blog", "shop")
	assert.Contains(t, words(w.page("/brake")), "It watches, and holds nothing.")
	on := url.Values{"mode": {"on"}, "reason": {"the network is rebuilt"}, "for": {"2h"}}
	for _, who := range []login.Person{{Name: "bob", Role: journal.Operator}, {Name: "eve", Role: journal.Admin, Products: []string{"shop"}}} {
		w.person = who
		status, _, _ := w.post("/brake", on)
		assert.Equal(t, http.StatusForbidden, status)
		assert.Equal(t, journal.BrakeWatch, w.backend.State().BrakeAt(w.backend.Now()))
	}
	w.person = admin
	status, body, _ := w.post("/brake", url.Values{"mode": {"on"}})
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Contains(t, words(body), "Reason is missing")
	status, _, to := w.post("/brake", on)
	assert.Equal(t, http.StatusSeeOther, status)
	assert.Contains(t, words(w.page(to)), "It holds: no further product fails over by itself.")
	assert.Contains(t, words(w.page(to)), "by ada: the network is rebuilt. Until 2026-11-22 22:51:00 UTC.")
	assert.Contains(t, words(w.page("/")), "The brake holds")
}

func TestFailoverBrakePageExplainsItsThresholdForAnyProductCount(t *testing.T) {
	assert.Contains(t, words(newWorld(t, "shop").page("/brake")), "Limit With 1 product, mode watch holds nothing")
	assert.Contains(t, words(newWorld(t, "blog", "shop", "wiki").page("/brake")), "Limit Once 2 of the 3 products have failed over")
}
