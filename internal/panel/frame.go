package panel

import (
	"cmp"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/summary"
)

// layoutData is the data of the layout template: the title, navigation and status around a page's content.
type layoutData struct {
	Title  string
	Nav    []navItem
	Person login.Person
	Parts  pageData
	// Stream is the URL of the page's event stream. Updates is true if the content is updated live, and not only the layout.
	Stream  string
	Updates bool
	// At is when the shown status was fetched, or zero if no watcher has answered yet. Stale is true if it is not current from a leader.
	At      time.Time
	AgeMs   int64
	Stale   bool
	Content template.HTML
}

// newLayoutData returns the layout's data for the page one. body is its rendered content, and pieces are its live-updated elements.
func (v *pageRequest) newLayoutData(one page, pieces []renderedPart, body string) layoutData {
	title := one.title
	if p, known := v.product(); known {
		title = strings.TrimSuffix(strings.TrimSpace(p.Name+" "+v.PathValue("server"))+": "+title, ": ")
	}
	return layoutData{Title: title, Nav: navItems(one.path), Person: v.person, Parts: pageData{pieces: pieces},
		Stream: liveURL(v.Request, one, v.now, pieces, v.poller.boot), Updates: len(pieces) > len(v.layoutParts()),
		At: v.now.at, AgeMs: max(v.now.ageMs(v.Now()), 0), Stale: v.now.lost != "" || !v.now.Leads,
		Content: template.HTML(body)} // made by our own templates
}

// layoutParts returns the live parts that every page has: the leader's status, the other watchers and the problem banner.
func (v *pageRequest) layoutParts() []livePart {
	return []livePart{
		{id: "watch", template: "watch", view: v.leaderStatusView},
		{id: "others", template: "others", view: v.otherWatchers},
		{id: "problems", template: "problems", audience: string(v.person.Role) + "\n" + strings.Join(v.person.Products, "\n"),
			view: func() any { return v.problemBannerView() }},
	}
}

// leaderStatus is the data of the indicator that shows whether the panel reaches a leader, only a follower, or no watcher.
type leaderStatus struct {
	// State is live, leaderless or lost.
	State string
	// Leader is the watcher that leads, and Watcher the one that answered.
	Leader, Watcher string
	// At is the time of the last answer from any watcher (state lost) or from a leader (state leaderless). Ago is the leader's silence in
	// seconds.
	At  time.Time
	Ago int64
}

// leaderStatusView returns the template data that says whether the page is live, the watchers have no leader, or contact is lost.
func (v *pageRequest) leaderStatusView() any {
	switch now := v.now; {
	case now.lost != "":
		return leaderStatus{State: "lost", At: now.at}
	case !now.Leads:
		return leaderStatus{State: "leaderless", Watcher: now.Watcher, At: now.led, Ago: int64(v.Now().Sub(now.led) / time.Second)}
	default:
		return leaderStatus{State: "live", Leader: cmp.Or(now.Leader.ID, now.Watcher)}
	}
}

// otherWatchers returns the other watchers, whose panels the user can open if this one fails.
func (v *pageRequest) otherWatchers() any {
	var out []api.Watcher
	for _, w := range v.now.Watchers {
		if w.ID != v.ServedBy && w.API != "" {
			out = append(out, api.Watcher{ID: w.ID, API: w.API})
		}
	}
	slices.SortFunc(out, func(a, b api.Watcher) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// problemBanner is the data of the banner, on every page, that lists what needs an operator.
type problemBanner struct {
	// Needs counts the products that need an operator. It is at least 1 while a watcher is missing.
	Needs int
	// Products lists the first few of these products, and More counts the rest.
	Products []bannerProduct
	More     int
	// Watchers tells which watchers answer. It is nil while all do.
	Watchers *api.VoterPresence
	Brake    bool // true while the brake blocks automatic failovers
}

// bannerProduct is a product in the banner of problems. Title says in a few words what happened.
type bannerProduct struct {
	Name, Title string
	FailedOver  bool
}

// maxBannerProducts is how many products the banner of problems names. It only counts the others.
const maxBannerProducts = 3

// problemBannerView returns the template data for the banner of what needs an operator: products, held failovers and silent watchers.
func (v *pageRequest) problemBannerView() problemBanner {
	out := problemBanner{Brake: v.now.Brake.Holds && v.person.Sees("")}
	for _, p := range v.visibleProducts() {
		if !p.hasLevel(summary.NeedsYou) {
			break // the worst are first
		}
		if out.Needs++; out.Needs <= maxBannerProducts {
			out.Products = append(out.Products, bannerProduct{p.Name, p.Title, p.failedOver()})
		}
	}
	out.More = out.Needs - len(out.Products)
	if answering := v.now.Answering(); !answering.All() && answering.Voters() > 0 {
		out.Watchers = &answering
		out.Needs = max(out.Needs, 1)
	}
	return out
}

type navItem struct {
	Name, Path string
	Current    bool
}

// navItems returns the links of the navigation bar. current is the path of the page that is shown.
func navItems(current string) []navItem {
	var out []navItem
	for _, one := range allPages() {
		if one.nav != "" {
			out = append(out, navItem{Name: one.nav, Path: strings.TrimSuffix(one.path, "{$}"), Current: one.path == current})
		}
	}
	return out
}
