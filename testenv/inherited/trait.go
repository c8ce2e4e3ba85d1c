// Package inherited is a site with a past: what ten years and three DBAs leave in MySQL servers, as a table of traits. It must not import
// failoverd's own packages.
//
// [Pick] chooses traits by a seed. [Site.Chain] gives them to a chain of testenv. They are plain lines, files and SQL, so a shell can give
// them to a host too. [Site.Check] says whether a server still has them, and [Ask] whether two servers answer alike.
package inherited

import (
	"slices"
	"strings"
)

// Trait is one thing that a site has. Its fields are applied in their order.
type Trait struct {
	Name string
	// Series are the series of MySQL that can have it, all if empty.
	Series []string
	// Group names the traits that do not fit together: a site has one of them at most.
	Group string
	Scope Scope

	// Config are lines for the section [mysqld]. On hosts only the first server has them, and Local.
	Config []string
	// Initialize says that Config must be there when the data directory is made.
	Initialize bool
	// OnlyFirst says the same of a chain, which nobody enrolls. Otherwise all its servers have Config and Local.
	OnlyFirst bool
	// Shell runs at the first host, and Image at every host, while mysqld is stopped.
	Shell, Image string
	// OnHost is SQL that gives a host's server what those of a chain have from their template.
	OnHost []string
	// Local is SQL that is not logged.
	Local []string
	// SQL runs at the first server in the database legacy, and is logged.
	SQL []string
	// Files are written at the first host, by their paths from root's home directory.
	Files map[string]string
	// AtReplica is SQL for the second server of a chain, which is writable meanwhile.
	AtReplica []string
	// Outsider are lines of my.cnf for one more replica of the first server, which no inventory names.
	Outsider []string
	// Neighbour is a shell command that root runs at the first server again and again, whatever becomes of that server.
	Neighbour string
	// Session has the variables by which a test's own sessions of root behave as at a new server.
	Session map[string]string

	// Holds are SQL conditions that are true after a failover and a rebuild; those of a trait with SQL after a restore too.
	Holds []string
	// Notes and Refusals are the checks of doctor that warn and that fail when a chain is adopted. doctor prints their cures.
	Notes, Refusals []string
	// Cure is SQL for the first server, without which "failoverd init" refuses it.
	Cure []string
}

// Scope says which tests can take a trait.
type Scope int

// The scopes. A trait with a refusal, a neighbour or a further server is Demanding by itself.
const (
	Anywhere  Scope = iota
	Demanding       // adoption and hosts: other tests would have to know of it
	Costly          // as Demanding, and no seed picks it
	HostsOnly
)

// Outcome is what failoverd makes of a trait.
type Outcome string

// The right outcomes, the best first. A hang, a loop, a silent difference and a refusal in an emergency are faults.
const (
	Works   Outcome = "works"
	Noted   Outcome = "works with a note"
	Refused Outcome = "refused before any change, with a cure"
)

// Outcome is the worse of what adoption and enrolling make of the trait.
func (t Trait) Outcome() Outcome {
	switch {
	case len(t.Refusals)+len(t.Cure) > 0:
		return Refused
	case len(t.Notes) > 0:
		return Noted
	}
	return Works
}

// Traits is the table. Of each group, "all" takes the first.
var Traits = slices.Concat(settings, publicSettings, spellings, earlierTool, schema, accounts, byHand, neighbours, hosts)

// fits says whether a test bed can take the trait.
func (t Trait) fits(bed Bed) bool {
	needsChain := len(t.AtReplica)+len(t.Outsider) > 0
	switch {
	case len(t.Series) > 0 && !slices.ContainsFunc(t.Series, func(series string) bool { return strings.HasPrefix(bed.Version, series+".") }):
		return false
	case bed.Quiet && (t.OnlyFirst || t.Initialize || t.Outcome() != Works):
		return false
	case bed.Hosts:
		return !needsChain
	case bed.Adopts:
		return t.Scope != HostsOnly
	}
	return t.Scope == Anywhere && t.Outcome() != Refused && t.Neighbour == "" && !needsChain
}

// prelude begins each session that applies a trait, so that no other trait's setting refuses its SQL.
var prelude = []string{"SET NAMES utf8mb4", "SET autocommit = ON, sql_mode = '', sql_safe_updates = OFF, sql_require_primary_key = OFF",
	"SET sql_big_selects = ON /*!80030 , sql_generate_invisible_primary_key = OFF */"}

// local is the session that runs Local, or nil.
func (t Trait) local() []string { return session([]string{"SET sql_log_bin = OFF"}, t.Local) }

// logged is the session that runs SQL, or nil.
func (t Trait) logged() []string {
	return session([]string{"CREATE DATABASE IF NOT EXISTS legacy CHARACTER SET utf8mb4", "USE legacy"}, t.SQL)
}

func session(opening, statements []string) []string {
	if len(statements) == 0 {
		return nil
	}
	return slices.Concat(prelude, opening, statements)
}

// Script is OnHost, Local and SQL for the mysql client. It is empty if the trait has none of them.
func (t Trait) Script() string {
	var b strings.Builder
	for _, statements := range [][]string{t.OnHost, t.local(), session([]string{"SET sql_log_bin = ON"}, t.logged())} {
		for _, statement := range statements {
			b.WriteString(statement + "\n$$\n")
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return "DELIMITER $$\n" + b.String()
}
