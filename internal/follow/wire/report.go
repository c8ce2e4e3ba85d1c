// Package wire has the JSON messages between followers on web servers and the watchers: status reports and switchover announcements.
package wire

import "time"

// ReportPath is the URL path at which followers post a Report to a watcher.
const ReportPath = "/v1/followers"

// IDHeader carries Report.ID in requests for the config, so that a watcher can distinguish followers.
const IDHeader = "Failoverd-Follower"

// ReportInterval is how often a follower sends a Report when nothing changes.
const ReportInterval = 20 * time.Second

// Report is a follower's status: which config it has applied. Ages are in milliseconds by the web server's own clock, so no two machines'
// clocks are compared.
type Report struct {
	// ID tells followers apart that share a certificate and an address. It stays the same across restarts.
	ID string `json:"id"`
	// Machine is the name that the web server's machine gives itself.
	Machine string `json:"machine,omitempty"`
	// Leaving says that the follower was stopped in good order.
	Leaving bool `json:"leaving,omitempty"`
	// Products are those that it follows, none when it follows all.
	Products []string `json:"products,omitempty"`
	// Targets are the files that it keeps up to date.
	Targets []string `json:"targets,omitempty"`
	// Version is that of the document which all targets run on, 0 while there is none, and Epochs
	// are those of its products.
	Version uint64            `json:"version"`
	Epochs  map[string]uint64 `json:"epochs,omitempty"`
	// MovedMs is how long all targets have run on the epoch of a product, for those that changed lately.
	MovedMs map[string]int64 `json:"movedMs,omitempty"`
	// Reload is the latest, nil as long as there was none since the follower started.
	Reload *Reload `json:"reload,omitempty"`
	// Refused is why the latest document was refused, empty when it was taken.
	Refused string `json:"refused,omitempty"`
}

// Reload is the result of one attempt to apply a config to a target.
type Reload struct {
	Target  string `json:"target"`
	Version uint64 `json:"version"` // of the document
	AgeMs   int64  `json:"ageMs"`
	TookMs  int64  `json:"tookMs"`
	// Error is why it failed, empty when it succeeded. The target then runs on what it had before.
	Error string `json:"error,omitempty"`
}
