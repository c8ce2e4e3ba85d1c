package server

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

// Journal gives read access to the state that the watchers replicate by Raft.
type Journal interface {
	// State returns a read-only snapshot of the journal.
	State() *journal.State
	// Changed returns a channel that is closed at the next change. Call it before State to miss no change.
	Changed() <-chan struct{}
}

// minEventInterval is the shortest time between two reads of the journal for one client.
const minEventInterval = 50 * time.Millisecond

// planPosition identifies the current step of a running plan, such as a failover.
type planPosition struct {
	plan    uint64
	next    int  // index of the next step
	undoing bool // the plan is being rolled back
}

// eventCursor remembers which events one client has received.
type eventCursor struct {
	position uint64                  // ID of the last history entry received
	sent     map[string]planPosition // by product: the last plan progress sent
	// sees reports whether the client may receive events about a product.
	sees func(product string) bool
}

// next returns the history entries and the progress of open plans that the client has not received yet, and marks them as received.
func (f *eventCursor) next(state *journal.State) []api.Event {
	var out []api.Event
	if h := state.History; len(h) > 0 && h[0].ID > f.position && f.position > 0 && len(h) >= journal.MaxHistory {
		out = append(out, api.Event{Missed: true})
	}
	for i, entry := range state.History {
		if entry.ID <= f.position || !f.sees(entry.Product) {
			continue
		}
		e := api.Event{Entry: &entry}
		if i+1 == len(state.History) || state.History[i+1].ID != entry.ID { // one command may make several entries
			e.Position = entry.ID
		}
		out = append(out, e)
	}
	if n := len(state.History); n > 0 {
		f.position = max(f.position, state.History[n-1].ID)
	}
	for _, name := range state.Names() {
		open := state.Products[name].Open
		if open == nil || !f.sees(name) {
			delete(f.sent, name)
			continue
		}
		if now := (planPosition{open.Plan.ID, open.Next, open.Undoing}); f.sent[name] != now {
			f.sent[name] = now
			out = append(out, api.Event{Open: open})
		}
	}
	return out
}

// streamEvents streams this watcher's history and the progress of open plans as server-sent events.
func (h *handler) streamEvents(w http.ResponseWriter, r *http.Request) {
	state := h.Journal.State()
	feed := &eventCursor{sent: map[string]planPosition{}, sees: pki.Identify(r.TLS).Covers}
	if n := len(state.History); n > 0 {
		feed.position = state.History[n-1].ID // from now on
	}
	from := r.URL.Query().Get("after")
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		from = last // a browser that connects again
	}
	if from != "" {
		var err error
		if feed.position, err = strconv.ParseUint(from, 10, 64); err != nil {
			writeError(w, api.BadRequestf("after: %q is not the position of an event", from))
			return
		}
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	stream := http.NewResponseController(w)
	alive := time.NewTicker(api.EventsKeepAlive)
	defer alive.Stop()
	for {
		changed := h.Journal.Changed()
		var text bytes.Buffer
		for _, e := range feed.next(h.Journal.State()) {
			writeEvent(&text, e)
		}
		if text.Len() == 0 {
			text.WriteString(": alive\n\n")
		}
		_ = stream.SetWriteDeadline(time.Now().Add(shortTimeout))
		if _, err := w.Write(text.Bytes()); err != nil {
			return
		}
		_ = stream.Flush()
		select {
		case <-changed:
		case <-alive.C:
		case <-r.Context().Done():
			return
		}
		select {
		case <-time.After(minEventInterval):
		case <-r.Context().Done():
			return
		}
	}
}

// writeEvent writes e to out as a server-sent event.
func writeEvent(out *bytes.Buffer, e api.Event) {
	data, err := json.Marshal(e)
	if err != nil {
		panic(err) // plain data always encodes
	}
	if e.Position > 0 {
		fmt.Fprintf(out, "id: %d\n", e.Position)
	}
	fmt.Fprintf(out, "data: %s\n\n", data)
}
