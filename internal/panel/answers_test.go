package panel

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestPagesShowARecentFailoverAtTheTop(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "blog", "shop")
	w.ahead += 5 * time.Minute
	s := openSite(t, w)
	s.As(looks[1])
	s.Sees("Writes work in 2 of 2 products. No failover in the last 24 hours.")
	failOver(t, w.backend, "shop")
	s.Sees("is under way")
	plan := fmt.Sprintf("/plans/%d", w.backend.State().Plans)
	assert.Regexp(t, `What happened Master db1 has failed. A failover to db2 is under way.* Writes work No.`, words(w.page(plan)))
	w.backend.Finish("shop")
	w.backend.Pass(2 * time.Second)
	w.backend.See("shop", promotedViews("shop")...)
	s.Sees("1 product failed over.")
	s.Holds(`document.querySelector('.fleet').innerText.startsWith('shop')`)
	s.Sees("5 min ago, at")
	for _, path := range []string{"/", "/products/shop", plan} {
		s.visit(path)
		s.Holds(`/^What happened Master db1 failed, and db2 took over.* UTC.* Writes work Yes.* Anything lost Unknown.* What to do /.test(
			document.querySelector('.answers').innerText.replace(/\s+/g, ' '))`)
		useWideFonts(t, s.Browser)
		s.Holds(`document.querySelector('.answers dd:last-child').getBoundingClientRect().top < innerHeight`) // on a phone's first screen
	}
	s.visit("/")
	s.Click(`.answers a`)
	s.Holds(`location.pathname === '` + plan + `'`)
	w.backend.See("shop", apitest.LostViews("shop", "db1", "db2", "db3", "db4")...)
	s.Holds(looksLive + ` && !document.querySelector('#writes').innerText.startsWith('Yes')`)
}
