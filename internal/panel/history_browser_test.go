package panel

import (
	"testing"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

func TestHistoryPageFitsAPhoneAndHighlightsFailovers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "blog", "shop")
	failOver(t, w.backend, "shop")
	w.backend.Finish("shop")
	w.backend.Must(journal.Command{Actor: "failoverd", Accept: &promote.Plan{Product: "blog", Kind: promote.Mend, Epoch: 1, Actor: "failoverd",
		Target: "db3", Why: "db3 replicates from mysql-blog-1.frankfurt.internal.example.com:3306",
		Steps: []promote.Step{{Goal: promote.Following, Server: "db3"}}}})
	w.backend.Finish("blog")
	s := openSite(t, w)
	s.visit("/history")
	s.Holds(`[...document.querySelectorAll('[name=what] option')].some(o => o.value === 'repair')`)
	accessible(t, s.Browser, "a history with a failover") // it leaves the window as a phone's
	s.Holds(`[...document.querySelectorAll('.scroll, .entries tbody :is(th, td)')].every(e => e.scrollWidth <= e.clientWidth)`)
	s.Holds(`(() => {
		const [repair, failover] = document.querySelectorAll('.entries tbody tr')
		const weight = row => getComputedStyle(row.querySelector('[data-is=What]')).fontWeight
		return failover.innerText.includes('failover db1 → db2') && weight(failover) > weight(repair) &&
			getComputedStyle(failover).backgroundColor !== getComputedStyle(repair).backgroundColor
	})()`)
}
