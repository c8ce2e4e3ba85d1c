package panel

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	// beatEvery is how often at least an open page hears how old its content is. static/live.js counts on it.
	beatEvery = 500 * time.Millisecond
	// writeWithin is how long a browser may take to accept an event.
	writeWithin = 10 * time.Second
)

// framePath is the path below /live of the stream for pages that have no parts of their own.
const framePath = "/frame"

// liveURL is where the changes come from to a page that looks like this.
func liveURL(r *http.Request, one page, now *snapshot, pieces []piece, boot string) string {
	query := url.Values{"since": {position(boot, now)}, "shape": {shapeOf(pieces)}}
	if one.parts == nil {
		return "/live" + framePath + "?" + query.Encode()
	}
	for name, values := range r.URL.Query() {
		if !query.Has(name) {
			query[name] = values
		}
	}
	return "/live" + r.URL.EscapedPath() + "?" + query.Encode()
}

func position(boot string, now *snapshot) string {
	return boot + "-" + strconv.FormatUint(now.number, 10)
}

// shapeOf names the elements that a page has. When there are others, the page is to be loaded again.
func shapeOf(pieces []piece) string {
	var all uint64
	for _, p := range pieces {
		one := fnv.New64a()
		_, _ = one.Write([]byte(p.id)) // a hash takes everything
		all += one.Sum64()             // in whatever order
	}
	return strconv.FormatUint(all, 36)
}

// live sends the parts of a page whenever they look different. A beat follows once the page has all of a snapshot, so a
// page whose rendering hangs hears none.
func (p *panel) live(one page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer p.hub.open()()
		from := r.URL.Query().Get("since")
		if last := r.Header.Get("Last-Event-ID"); last != "" {
			from = last // a page of an earlier release connects again
		}
		since := uint64(0)
		if boot, number, _ := strings.Cut(from, "-"); boot == p.hub.boot {
			since, _ = strconv.ParseUint(number, 10, 64) // what is no number gets everything
		}
		w.Header().Set("Content-Type", "text/event-stream")
		w.Header().Set("X-Accel-Buffering", "no") // a proxy in between is not to wait for more
		control := http.NewResponseController(w)
		text := []byte("retry: 1000\n\n")
		beat := time.NewTicker(beatEvery)
		defer beat.Stop()
		began, reload := time.Now(), false
		for {
			now, next := p.hub.current()
			pieces := p.parts.all(now, p.visit(r, now).partsOf(one))
			if shapeOf(pieces) != r.URL.Query().Get("shape") && now.lost == "" && !reload {
				reload = true
				text = append(text, "event: reload\ndata: \n\n"...)
			}
			if changed := changes(pieces, since); !reload && len(changed) > 0 {
				text = append(text, fmt.Sprintf("id: %s\nevent: parts\n%s\n", position(p.hub.boot, now), changed)...)
			}
			since = now.number
			if !reload {
				text = fmt.Appendf(text, "event: beat\ndata: {\"ageMs\":%d,\"sentMs\":%d}\n\n", now.ageMs(p.Now()),
					time.Since(began).Milliseconds())
			}
			if len(text) > 0 {
				_ = control.SetWriteDeadline(time.Now().Add(writeWithin))
				if _, err := w.Write(text); err != nil {
					return
				}
				_ = control.Flush()
				text = text[:0]
			}
			select {
			case <-next:
			case <-beat.C:
			case <-r.Context().Done():
				return
			}
		}
	})
}

// changes are the pieces that look different since then, as the data of an event. Each goes to
// the element that has its id.
func changes(pieces []piece, since uint64) []byte {
	var out bytes.Buffer
	for _, piece := range pieces {
		if piece.changed <= since {
			continue
		}
		html := strings.Replace(piece.html, " ", ` hx-swap-oob="true" `, 1)
		html = strings.ReplaceAll(html, "\r", "&#13;") // else it would end a line of the event
		for line := range strings.Lines(html) {
			out.WriteString("data: " + strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return out.Bytes()
}
