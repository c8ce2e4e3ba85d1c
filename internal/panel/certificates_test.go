package panel

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
)

func TestLimitedLoginSeesNoOtherPersonsCertificate(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "shop")
	w.control.WatchCertificates(func(now time.Time) []api.Certificate {
		return []api.Certificate{{Role: "operator", Name: "mallory", Expires: now.Add(time.Hour)},
			{Role: "watcher", Name: "w2", Expires: now.Add(time.Hour)}}
	})
	telling := 0
	for _, path := range []string{"/", "/products/shop", "/products/shop/explanation", "/products/shop/ack", "/watchers"} {
		w.person = admin
		if strings.Contains(w.page(path), "mallory") {
			telling++
		}
		w.person = login.Person{Name: "ada", Role: journal.Operator, Products: []string{"shop"}}
		assert.False(t, strings.Contains(w.page(path), "mallory"), path)
	}
	assert.GreaterOrEqual(t, telling, 3, "the pages have something to hide")
	assert.Contains(t, words(w.page("/products/shop")), "certificate of watcher w2")
}
