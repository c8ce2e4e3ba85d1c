package publish

import (
	"net/http"
	"time"
)

// HeartbeatHeader with any value asks a Feed for heartbeats while the request waits: an interim response "102 Processing" at once
// and every HeartbeatEvery, for as long as the next document would reach this Feed. Watchers of older releases send none.
const HeartbeatHeader = "Failoverd-Heartbeat"

// HeartbeatEvery is the time between two heartbeats.
const HeartbeatEvery = 500 * time.Millisecond

// HeartbeatWhile gives the test of whether new documents reach this Feed. Without one it sends no heartbeats.
func (f *Feed) HeartbeatWhile(current func() bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.current = current
}

// heartbeat sends one, unless the Feed may miss the next document, or has missed the version that the reader has.
func (f *Feed) heartbeat(w http.ResponseWriter, has uint64) {
	f.mu.Lock()
	current, head := f.current, f.head
	f.mu.Unlock()
	if current != nil && head != nil && head.Document.Version >= has && current() {
		w.WriteHeader(http.StatusProcessing)
	}
}
