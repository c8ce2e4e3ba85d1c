package main

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup/wire"
)

// backupCell returns the table cell with the age of a product's newest backup.
func backupCell(p api.Product) cell {
	c := p.Backups
	switch {
	case c == nil:
		return plain("")
	case c.Newest == nil:
		return cell{"none", console.Bad}
	}
	text, look := console.Age(c.Newest.AgeMs), console.Plain
	if c.Away || c.Failing != "" || isBackupOverdue(c) {
		look = console.Bad
	}
	return cell{text, look}
}

// recoveryCell returns the table cell with the age of the latest time to which a product can be restored.
func recoveryCell(p api.Product) cell {
	if p.Backups == nil {
		return plain("")
	}
	switch point := p.Backups.RecoveryPoint(); {
	case !point.Known():
		return cell{"unknown", console.Bad}
	case point.Behind():
		return cell{console.Age(point.AgeMs), console.Bad}
	default:
		return plain(console.Age(point.AgeMs))
	}
}

// isBackupOverdue reports whether the newest backup is older than two snapshot intervals and a minute.
func isBackupOverdue(c *api.Copies) bool {
	return c.Newest != nil && c.Newest.AgeMs > 2*c.EveryMs+60_000
}

// anyBackups reports whether any product has a dump service, which takes its backups.
func anyBackups(products []api.Product) bool {
	return slices.ContainsFunc(products, func(p api.Product) bool { return p.Backups != nil })
}

// printRestorable prints whether the backups are encrypted and which times a restore can reach. With many products it only names those not
// known to be encrypted.
func (c *cli) printRestorable(products []api.Product) {
	const most = 3
	products = slices.DeleteFunc(slices.Clone(products), func(p api.Product) bool { return p.Backups == nil })
	var open []string
	for _, p := range products {
		switch r := p.Backups.Restorable; {
		case len(products) <= most:
			c.say(p.Name+": ", "backups: "+restorableText(r))
		case r == nil || r.Encryption != wire.Encrypted:
			open = append(open, p.Name)
		}
	}
	if len(products) > most {
		text := "all are encrypted"
		if len(open) > 0 {
			text = "those of " + joinSome(open, 5) + " are not known to be encrypted"
		}
		c.say("backups: ", text+". \"failoverd status PRODUCT\" says what a restore can reach")
	}
}

// restorableText says whether the backups are encrypted, and which times can be restored.
func restorableText(r *wire.Restorable) string { return r.EncryptionText() + "; " + r.RangeText() }

// printBackupProblems prints a line for each problem with the backups of a product.
func (c *cli) printBackupProblems(p api.Product) {
	copies := p.Backups
	if copies == nil {
		return
	}
	say := func(format string, args ...any) { c.say(p.Name+": ", "backups: "+fmt.Sprintf(format, args...)) }
	switch point := copies.RecoveryPoint(); {
	case !point.Known():
		say("the recovery point is unknown: no backup is known to be restorable")
	case point.Behind():
		say("the recovery point is behind: a restore would lose the last %s", console.Age(point.AgeMs))
	}
	if why := copies.Stalled(); why != "" {
		say("the recovery point stands still at the dump slave %s: %s", copies.Server, why)
	}
	switch {
	case copies.Away:
		say("the dump service beside %s has not reported for %s", copies.Server, console.Age(copies.SilentMs))
	case copies.Failing != "":
		say("no snapshot for %s: %s", console.Age(copies.FailingMs), copies.Failing)
	case copies.Waiting != "":
		say("a snapshot is due and waits: %s", copies.Waiting)
	case isBackupOverdue(copies):
		say("the newest is %s old, one is due every %s", console.Age(copies.Newest.AgeMs), console.Age(copies.EveryMs))
	}
	if n := copies.Newest; n != nil && n.StallMs > longStallMs {
		say("%s held up replication and log shipping for %s; \"failoverd backup show %s %s\" says why", n.ID, console.Took(n.StallMs),
			p.Name, n.ID)
	}
	if n := copies.Newest; n != nil && n.Diverged {
		say("%s holds transactions that the chain does not", n.ID)
	}
	for _, s := range copies.Stores {
		switch {
		case s.Error != "":
			say("store %s: %s", s.Name, s.Error)
		case s.ShipError != "":
			say("store %s has the binary log up to %s ago: %s", s.Name, console.Age(s.ShippedMs), s.ShipError)
		case s.Gap != "":
			say("store %s has a gap in the binary log: %s", s.Name, s.Gap)
		case s.Behind > 1:
			say("store %s lacks %d snapshots that another has", s.Name, s.Behind)
		}
	}
	if d := copies.Drill; d != nil && !d.Passed {
		say("the drill %s ago FAILED: %s", console.Age(d.AgeMs), d.Why)
	}
}

// longStallMs is how long a snapshot may stall the replication applier before the status warns. Normal stalls are shorter.
const longStallMs = 6000
