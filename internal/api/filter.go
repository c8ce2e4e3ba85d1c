package api

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/summary"
)

// Filter selects products. The zero Filter selects all.
type Filter struct {
	// Products selects by name.
	Products []string
	// Find selects products whose Product.Words contain all words of this text.
	Find string
	// If Attention is true, healthy products are left out.
	Attention bool
	// Limit is the page size, 0 for no limit. After is the last name of the previous page.
	Limit int
	After string
}

// ParseFilter reads a Filter from the query of a request.
func ParseFilter(query url.Values) (Filter, error) {
	f := Filter{Products: query["product"], Find: query.Get("find"), Attention: query.Get("attention") == "1", After: query.Get("after")}
	if text := query.Get("limit"); text != "" {
		var err error
		if f.Limit, err = strconv.Atoi(text); err != nil || f.Limit < 1 {
			return f, BadRequestf("limit: %q is not a number from 1", text)
		}
	}
	return f, nil
}

func (f Filter) query() url.Values {
	query := url.Values{}
	if len(f.Products) > 0 {
		query["product"] = f.Products
	}
	for name, value := range map[string]string{"find": f.Find, "after": f.After} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if f.Attention {
		query.Set("attention", "1")
	}
	if f.Limit > 0 {
		query.Set("limit", strconv.Itoa(f.Limit))
	}
	return query
}

// MatchesName reports whether a product name is listed in f.Products (an empty list allows all) and sorts after f.After.
func (f Filter) MatchesName(name string) bool {
	return name > f.After && (len(f.Products) == 0 || slices.Contains(f.Products, name))
}

// MatchesState reports whether p's searchable texts contain every word of f.Find. If f.Attention is set, p must also be unhealthy.
func (f Filter) MatchesState(p Product) bool {
	return (!f.Attention || p.Level() != summary.Healthy) && ContainsWords(p.Words(), f.Find)
}

// Words returns the product's searchable texts, such as its name and its servers' hosts.
func (p Product) Words() []string {
	words := []string{p.Name, string(p.Mode), string(p.Verdict.Rule)}
	for _, s := range p.Servers {
		words = append(words, s.Name, s.Host, s.Zone)
	}
	return words
}

// ContainsWords reports whether every word of search is a substring of some element of text, ignoring case. An empty search matches.
func ContainsWords(text []string, search string) bool {
	words := strings.Fields(strings.ToLower(search))
	if len(words) == 0 {
		return true
	}
	all := strings.ToLower(strings.Join(text, "\n"))
	return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(all, word) })
}
