package panel

import (
	"net/url"
	"strconv"
	"strings"
)

// pageSize is the number of list items on one page. It keeps rendering fast in both watcher and browser.
const pageSize = 200

// pager is the data of a long list's pagination links. It is the zero value when the list fits on one page.
type pager struct {
	From, To, Of int // the page shows the items From to To, of Of in all
	// Back and Next are the URLs of the previous and the next page. Each is empty if there is no such page.
	Back, Next string
}

// paginate returns the items on the page that the query selects, and the pagination links.
func paginate[T any](query url.Values, all []T) ([]T, pager) {
	if len(all) <= pageSize {
		return all, pager{}
	}
	last := (len(all)-1)/pageSize + 1
	number, _ := strconv.Atoi(query.Get("page")) // what is no number is the first
	number = min(max(number, 1), last)
	from, to := (number-1)*pageSize, min(number*pageSize, len(all))
	p := pager{From: from + 1, To: to, Of: len(all)}
	if number > 1 {
		p.Back = pageURL(query, number-1)
	}
	if number < last {
		p.Next = pageURL(query, number+1)
	}
	return all[from:to], p
}

func pageURL(query url.Values, number int) string {
	to := url.Values{"page": {strconv.Itoa(number)}}
	if q := query.Get("q"); q != "" {
		to.Set("q", q)
	}
	return "?" + to.Encode()
}

// pagerPart returns the pagination links as a live part of the page.
func pagerPart(v *pageRequest, p pager) livePart {
	query := v.URL.Query()
	return livePart{id: "pager", template: "pager",
		audience: strings.Join(append([]string{strings.TrimPrefix(v.URL.Path, "/live"), query.Get("q"), query.Get("page")},
			v.person.Products...), "\n"),
		view: func() any { return p }}
}
