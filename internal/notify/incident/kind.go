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

// The kinds.
const (
	// Failover: a master failed and another server is promoted.
	Failover Kind = "failover"
	// Skipped: a failover is due and is not done.
	Skipped Kind = "skipped"
	// Attention: a chain needs a person for longer than a moment.
	Attention Kind = "attention"
	// Quarantine: a server holds what its chain does not.
	Quarantine Kind = "quarantine"
	// Copies: the copies in the object stores are late, or a drill failed.
	Copies Kind = "copies"
	// Watcher: a watcher does not answer.
	Watcher Kind = "watcher"
	// Switchover and Maintenance are planned: a person asked for them.
	Switchover  Kind = "switchover"
	Maintenance Kind = "maintenance"
)

// Kinds lists all kinds of incident.
var Kinds = []Kind{Failover, Skipped, Attention, Quarantine, Copies, Watcher, Switchover, Maintenance}

// Planned reports whether incidents of this kind result from an operator's request.
func (k Kind) Planned() bool { return k == Switchover || k == Maintenance }

// The severities.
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
	// At is when it began to look.
	At time.Time
	// Leader is the watcher that looked.
	Leader string
	// Chains has the products that it can judge.
	Chains map[string]Chain
	// Silent are the other watchers, and how long it has heard nothing from each.
	Silent map[string]time.Duration
	// LowDisks are the status's warnings of disks with little room.
	LowDisks []LowDisk
}

// LowDisk is a warning of low disk space on a product's server, or on a watcher if Product is empty.
type LowDisk struct{ Product, Name, Text string }

// Chain is the leader's live status of one product.
type Chain struct {
	// Verdict is the present one, and Also are alerts that it hides.
	Verdict topology.Verdict
	Also    []topology.Verdict
	// Waiting says why the open plan does not get on, empty when it does.
	Waiting string
	// Summary has the answers that every message about the product begins with. It may be nil.
	Summary *summary.Summary
	// Level says whether the product needs a person.
	Level summary.Level
	// Dump is what the dump service reports, nil without one.
	Dump *Dump
}

// Dump is the latest report of a product's dump service, with its age.
type Dump struct {
	wire.Report
	SilentMs int64 // since its last report, in milliseconds
	Away     bool  // that is too long
}
