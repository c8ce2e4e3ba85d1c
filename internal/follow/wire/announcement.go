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
	// ID tells followers apart that share a certificate and an address. It is the same as in their reports.
	ID string `json:"id"`
	// Machine is the host name of the web server.
	Machine string `json:"machine,omitempty"`
	// Products lists the products that the follower uses. Empty means all.
	Products []string `json:"products,omitempty"`
	// After is the highest Announcement.Number that the follower has received from this watcher.
	After uint64 `json:"after,omitempty"`
	// Ready lists the numbers of the announcements for which the follower's open transactions have ended.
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
	// Epoch is the epoch of the outgoing master. A config with a later epoch ends the hold.
	Epoch uint64 `json:"epoch"`
	// Withdrawn is true if the master stays and takes writes. This ends the product's hold, whichever watcher announced the switchover.
	Withdrawn bool `json:"withdrawn,omitempty"`
	// DrainMs is how much longer the switchover waits for open transactions, and HoldMs how much longer connections may be held.
	DrainMs int64 `json:"drainMs"`
	HoldMs  int64 `json:"holdMs"`
}
