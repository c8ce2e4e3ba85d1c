// Package incident decides what people are told: what began, what is over, and in which words.
// It reads the journal and what the leader sees, and is pure.
package incident

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// Kind is the category of an incident. Append, never rename: configurations and receivers name them.
type Kind string

// The kinds of incident.
const (
	// Failover: a master failed and another server is promoted.
	Failover Kind = "failover"
	// Skipped: a failover is due and is not done.
	Skipped Kind = "skipped"
	// Attention: a chain needs an operator for longer than a moment.
	Attention Kind = "attention"
	// Quarantine: a server has errant transactions, which the rest of its chain lacks.
	Quarantine Kind = "quarantine"
	// Copies: the backups are late, or a drill (test restore) failed.
	Copies Kind = "copies"
	// Watcher: a watcher does not answer.
	Watcher Kind = "watcher"
	// Switchover and Maintenance are planned: an operator requested them.
	Switchover  Kind = "switchover"
	Maintenance Kind = "maintenance"
)

// Kinds lists all kinds of incident.
var Kinds = []Kind{Failover, Skipped, Attention, Quarantine, Copies, Watcher, Switchover, Maintenance}

// Planned reports whether incidents of this kind result from an operator's request.
func (k Kind) Planned() bool { return k == Switchover || k == Maintenance }

// The severities of an incident.
const (
	critical = "critical"
	warning  = "warning"
	info     = "info"
)

func (k Kind) severity() string {
	switch {
	case k.Planned():
		return info
	case slices.Contains([]Kind{Failover, Skipped, Attention}, k):
		return critical
	}
	return warning
}

// Observation is the leader's live status of products, watchers and disks: the input of incident detection beside the journal.
type Observation struct {
	// At is when the status was requested.
	At time.Time
	// Leader is the ID of the watcher that supplied the status.
	Leader string
	// Chains holds the status of each product that the leader can judge, by name.
	Chains map[string]Chain
	// Silent holds, for each other watcher, the time since the leader last heard from it.
	Silent map[string]time.Duration
	// LowDisks are the warnings of low disk space.
	LowDisks []LowDisk
}

// LowDisk is a warning of low disk space on a product's server, or on a watcher if Product is empty.
type LowDisk struct{ Product, Name, Text string }

// Chain is the leader's live status of one product.
type Chain struct {
	// Verdict is the product's current health verdict. Also lists further alerts that rank below it.
	Verdict topology.Verdict
	Also    []topology.Verdict
	// Waiting is the reason why the running plan (such as a failover) makes no progress, or empty.
	Waiting string
	// Summary has the answers that every message about the product begins with. It may be nil.
	Summary *summary.Summary
	// Level is the product's health level, which shows whether it needs an operator.
	Level summary.Level
	// Dump is what the dump service reports, nil without one.
	Dump *Dump
}

// Dump is the latest report of a product's dump service, with its age.
type Dump struct {
	wire.Report
	SilentMs int64 // since its last report, in milliseconds
	Away     bool  // true if the service has been silent for too long
}
