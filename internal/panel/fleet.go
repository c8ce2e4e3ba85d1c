package panel

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
)

// tile is the data of one product's tile on the fleet page.
type tile struct {
	ID, Name, Mode string
	judgement
	Rank  int
	Chain drawing
	// Wide gives the product a row of its own, and only then has it Answers.
	Answers *answers
	Wide    bool
}

// tally holds the product counts at the top of the fleet page.
type tally struct {
	Counts []levelCount
	// All is how many there are. Found is how many of them Query finds.
	All, Found int
	Query      string
	// Brake is what the brake does, for people who see all products.
	Brake string
	// Watchers says how many of them answer, empty while nothing is known.
	Watchers string
	// Summed counts the products that have a summary. Writable of them take writes, and FailedOver failed over lately.
	Summed, Writable, FailedOver int
}

func (t *tally) sum(p product) {
	if p.Summary == nil {
		return
	}
	t.Summed++
	if p.writable() {
		t.Writable++
	}
	if p.failedOver() {
		t.FailedOver++
	}
}

type levelCount struct {
	Level level
	N     int
}

// searched returns the search text of the request, as the view of a page.
func searched(v *visit) (any, error) { return v.URL.Query().Get("q"), nil }

func fleetParts(v *visit) []part {
	products, query := v.sees(), v.URL.Query().Get("q")
	parts := []part{{id: "tally", template: "tally", audience: strings.Join(v.person.Products, "\n") + "\n\n" + query, view: func() any {
		t := tally{All: len(products), Query: query, Brake: brakeText(v)}
		for _, l := range summary.Levels {
			t.Counts = append(t.Counts, levelCount{Level: level{l}})
		}
		for _, p := range products {
			t.Counts[p.judgement.Level.place()].N++
			if p.matches(query) {
				t.Found++
			}
			t.sum(p)
		}
		if answering := v.now.Answering(); answering.Voters() > 0 {
			t.Watchers = answering.String()
		}
		return t
	}}}
	shown, pager := paged(v.URL.Query(), slices.DeleteFunc(slices.Clone(products), func(p product) bool { return !p.matches(query) }))
	for _, p := range shown {
		id := idOf("p", p.Name)
		parts = append(parts, part{id: id, template: "tile", view: func() any {
			t := tile{ID: id, Name: p.Name, Mode: modeOf(p.Product), judgement: p.judgement, Rank: p.rank(),
				Chain: draw(p.Name, p.Servers, v.now.zones)}
			if p.is(summary.NeedsYou) || p.failedOver() || p.is(summary.InProgress) && !p.writable() {
				t.Wide, t.Answers = true, answersOf(p.Summary, v.now.at)
			}
			return t
		}})
	}
	return append(parts, pagerPart(v, pager))
}

// matches reports whether every word of search occurs in the product's names, servers, mode or level.
func (p product) matches(search string) bool {
	if search == "" { // all are asked once a second
		return true
	}
	return api.ContainsWords(append(p.Words(), modeOf(p.Product), p.judgement.Level.Word()), search)
}
