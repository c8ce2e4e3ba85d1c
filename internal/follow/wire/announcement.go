package wire

import "time"

// AnnouncementsPath is the URL path at which followers long-poll each watcher for announced switchovers.
const AnnouncementsPath = "/v1/announcements"

const (
	// AnnouncementsPoll is the longest time that a watcher keeps an AnnouncementsRequest open.
	AnnouncementsPoll = 25 * time.Second
	// DrainLimit is how long a switchover waits for the followers' open transactions to end.
	DrainLimit = time.Second
	// HoldLimit is the longest time that a follower holds connections for one switchover, whatever its outcome.
	HoldLimit = 8 * time.Second
)

// AnnouncementsRequest is a follower's long poll for switchover announcements newer than After. A switchover waits for every follower that
// has one open.
type AnnouncementsRequest struct {
	// ID is that of the follower's Report.
	ID string `json:"id"`
	// Machine is the name that the web server's machine gives itself.
	Machine string `json:"machine,omitempty"`
	// Products are those that it follows, none when it follows all.
	Products []string `json:"products,omitempty"`
	// After is the highest Announcement.Number that it has from this watcher.
	After uint64 `json:"after,omitempty"`
	// Ready has the numbers of the announcements for which its running work has ended.
	Ready []uint64 `json:"ready,omitempty"`
}

// AnnouncementsReply is the response to an AnnouncementsRequest. It is empty if nothing was announced within AnnouncementsPoll.
type AnnouncementsReply struct {
	Announcements []Announcement `json:"announcements,omitempty"`
}

// Announcement tells followers that a product's master is about to become read-only for a switchover, or withdraws that. It names no
// server, so it needs no signature: only the published config changes a writer.
type Announcement struct {
	// Number grows with each announcement of one watcher.
	Number  uint64 `json:"number"`
	Product string `json:"product"`
	// Epoch is that of the master that hands over. A config with a later one ends the hold.
	Epoch uint64 `json:"epoch"`
	// Withdrawn says that the master stays and takes writes. It ends the product's hold, whichever watcher announced that.
	Withdrawn bool `json:"withdrawn,omitempty"`
	// DrainMs is how much longer the switchover waits for running work, and HoldMs how much longer connections may be held.
	DrainMs int64 `json:"drainMs"`
	HoldMs  int64 `json:"holdMs"`
}
