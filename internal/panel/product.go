package panel

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// productView is the data of a product's page, with repeated sentences removed.
type productView struct {
	verdict verdictView
	plan    planView
	chain   chainView
	printed *printed
}

// verdictView is the data at the top of a product's page: its state, the cause, and what happens next.
type verdictView struct {
	Name, Mode string
	judgement
	// Answers is nil from a watcher of an earlier release.
	Answers *answers
	// Also are further sentences that a person should read.
	Also []advice
	// Pause is nil unless it holds.
	Pause     *topology.Pause
	Scheduled *journal.Scheduled
}

// advice is a problem, with what the operator should do about it.
type advice struct{ What, Do string }

// chainView is the data of a replication chain's diagram and server table.
type chainView struct {
	Chain   drawing
	Servers []serverRow
	// Protected says that each acknowledged write is on two servers, Why why not.
	Protected    bool
	ProtectedWhy string
	Acks         int
	Ackers       []string
	// Readiness says what the loss of the master's host, and of each acker's, would do.
	Readiness []answer
	// Promise and Throttle are words for people, each empty when there is nothing to say.
	Promise, Throttle string
	Versions          string
	// Last is the latest promotion, nil while the summary tells of it.
	Last *topology.Promotion
	// Cautions are the unmet requirements and the warnings, as sentences.
	Cautions []string
	// Product is its name, and Compared the latest comparison of its data, nil for none.
	Product  string
	Compared *api.Comparison
}

type serverRow struct {
	Name, Addr, Seat, Zone, ZoneClass, Version string
	State                                      serverState
	Acker                                      bool
	Promote                                    topology.Preference
	Delay                                      topology.Duration
	// Lag is empty for the master.
	Lag string
}

func productParts(v *visit) []part {
	p, known := v.product()
	if !known {
		return nil
	}
	page := sync.OnceValue(func() productView { return productViewOf(p, v.now) })
	return []part{
		{id: "verdict", template: "verdict", audience: p.Name, view: func() any { return page().verdict }},
		{id: "plan", template: "plan", audience: productURL(p.Name), view: func() any { return page().plan }},
		{id: "chain", template: "chain", audience: p.Name, view: func() any { return page().chain }},
		productGraphs(v, p),
		{id: "why", template: "why", audience: p.Name, view: func() any { return whyOf(p) }},
		{id: "orders", template: "orders", audience: p.Name + " " + string(v.person.Role), view: func() any { return buttons(v, p) }},
	}
}

func productViewOf(p product, now *snapshot) productView {
	above := &printed{servers: p.Servers}
	head := verdictOf(p, now.at)
	if a := head.Answers; a != nil {
		for _, h := range a.Happened {
			above.sentences = append(above.sentences, h.Text)
		}
		for _, answer := range a.Rest {
			above.sentences = append(above.sentences, answer.Text)
		}
		if p.Open != nil || head.Does == repairsNow && !p.Summary.Do.Needed { // the plan's steps say it, or "What to do"
			head.Does = ""
		}
	}
	head.What = above.once(head.What)
	for _, also := range p.Product.Also {
		unmet := map[string][]topology.Unmet{also.Server: p.Unmet()[also.Server]}
		if also.Rule == topology.RuleServerUnfit && len(console.Unmet(unmet)) > 0 { // it stands below the chain, with its remedy
			continue
		}
		head.Also = append(head.Also, advice{cmp.Or(above.once(also.Why), titleOf(also)), above.once(also.Advice(p.Name))})
	}
	plan := planOf(p.Open, p.Waiting, p.Underway)
	plan.Why, plan.Waiting = above.once(plan.Why), above.once(plan.Waiting)
	return productView{head, plan, chainOf(p.Product, now.zones, above), above}
}

func verdictOf(p product, now time.Time) verdictView {
	return verdictView{Name: p.Name, Mode: modeOf(p.Product), judgement: p.judgement, Pause: p.Pause, Scheduled: p.Scheduled,
		Answers: answersOf(p.Summary, now)}
}

func chainOf(p api.Product, zones []string, above *printed) chainView {
	out := chainView{Chain: draw(p.Name, p.Servers, zones), Protected: p.Protected, ProtectedWhy: above.once(p.ProtectedWhy), Acks: p.Acks,
		Ackers: p.Ackers, Promise: console.Promise(p.Promise), Versions: above.once(p.Versions), Product: p.Name, Compared: p.Verification}
	for _, o := range console.Readiness(p.Rehearsed(), p.Verdict) {
		if text := above.once(o.Text); text != "" {
			out.Readiness = append(out.Readiness, answer{Class: classOf(topology.Claim{Answer: o.Answer}, topology.Yes), Text: text})
		}
	}
	if p.ThrottleMicros > 0 {
		out.Throttle = console.Throttle(p.ThrottleMicros)
	}
	for _, caution := range cautions(p) {
		if text := above.once(caution); text != "" {
			out.Cautions = append(out.Cautions, text)
		}
	}
	tellsOfLast := func(h summary.Happening) bool { return string(h.Kind) == p.Last.Kind }
	if p.Last != nil && !slices.ContainsFunc(p.Summarized().Happened, tellsOfLast) {
		out.Last = p.Last
	}
	for _, s := range inOrder(p.Servers) {
		row := serverRow{Name: s.Name, Addr: s.Addr(), Seat: string(s.Seat), Zone: s.Zone, ZoneClass: zoneClass(s.Zone, zones),
			State: stateOf(s), Acker: s.Acker, Promote: s.Promote, Delay: s.Delay}
		row.State.Why = above.onceOf(s.Name, row.State.Why)
		if s.Seat != topology.Master {
			row.Lag = p.LagText(s)
		}
		if s.Facts != nil {
			row.Version = s.Facts.Version
		}
		out.Servers = append(out.Servers, row)
	}
	return out
}

func cautions(p api.Product) []string {
	out := console.Unmet(p.Unmet())
	for _, w := range p.Warnings {
		out = append(out, w.Text)
	}
	return out
}

// why holds the values that a product's explanation depends on. The browser reloads the explanation when they change.
type why struct {
	Address, Rule, Server, Mode string
	Plan                        uint64
}

func whyOf(p product) why {
	out := why{Address: productURL(p.Name, "explanation"), Rule: string(p.Verdict.Rule), Server: p.Verdict.Server, Mode: modeOf(p.Product)}
	if p.Open != nil {
		out.Plan = p.Open.Plan.ID
	}
	return out
}

// explained limits the API request that probes the servers for the explanation page.
const explained = 5 * time.Second

// explanation is the data of the page that explains a product's verdict: matching rules, planned steps and probe results.
type explanation struct {
	api.Explanation
	// Alone says that it is a page of its own, and not within that of its product.
	Alone bool
	// Examined is when the servers were examined for it.
	Examined time.Time
	Fits     []topology.Fit
	Steps    []step
	Seen     seen
}

// seen is the table of each watcher's latest probe result for each server.
type seen struct {
	Watchers []string
	Rows     []seenRow
}

type seenRow struct {
	Server, Address string
	Cells           []seenCell
}

type seenCell struct{ Watcher, Class, Word string }

func explanationView(v *visit) (any, error) {
	ctx, cancel := context.WithTimeout(v.Context(), explained)
	defer cancel()
	e, err := v.Client.Explain(ctx, v.PathValue("product"))
	if err != nil {
		return nil, err
	}
	out := explanation{Explanation: e, Examined: v.Now(), Alone: v.Header.Get("HX-Request") == ""}
	above := &printed{}
	if p, known := v.product(); known && !out.Alone {
		above = productViewOf(p, v.now).printed
	}
	for i, fit := range e.Fits {
		if fit.Fits && (i < len(e.Fits)-1 || fit.Rule == e.Verdict.Rule) { // the last one always fits
			fit.Why = above.once(fit.Why)
			out.Fits = append(out.Fits, fit)
		}
	}
	if e.Plan != nil {
		out.Steps = stepsOf(promote.Progress{Plan: *e.Plan})
	}
	out.Seen = seenBy(v.PathValue("product"), e.Views)
	return out, nil
}

func seenBy(product string, views []topology.View) seen {
	var out seen
	names := map[string]bool{}
	for _, v := range views {
		out.Watchers = append(out.Watchers, v.Watcher)
		for name := range v.Sightings {
			names[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		row := seenRow{Server: name, Address: serverURL(product, name)}
		for _, v := range views {
			cell := seenCell{Watcher: v.Watcher, Class: "away"}
			switch s := v.Sightings[name]; {
			case s.Contact == "":
				cell.Word = "not seen"
			case s.Contact == topology.Answered:
				cell.Class, cell.Word = "up", "answered"
			case s.Contact.Missed():
				cell.Class, cell.Word = "down", fmt.Sprintf("%s for %s", s.Contact, console.Age(s.Unanswered.Std().Milliseconds()))
			default:
				cell.Word = string(s.Contact)
			}
			row.Cells = append(row.Cells, cell)
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}
