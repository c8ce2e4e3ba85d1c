package restore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Difference describes how one object, such as a table or an account, differs between a restored server and the snapshot.
type Difference struct {
	Of    string // the object's kind and name
	Text  string
	Extra bool // only the restored server has the object

	kind string
	id   snapshot.TableID // for an account, Name is the user
}

// The kinds of a Difference besides those of snapshot.Object.
const (
	kindDatabase = "database"
	kindTable    = "table"
	kindAccount  = "account"
)

func (d Difference) String() string { return d.Of + " " + d.Text }

// CompareSchemas returns the differences between a snapshot's schema (want) and a restored server's (have). It ignores server settings.
// It also ignores the accounts in own (user@host), which exist only for the restore.
func CompareSchemas(want, have snapshot.Schema, own ...string) []Difference {
	var all []Difference
	all = append(all, diffByName(want.Databases, have.Databases,
		func(d snapshot.Database) Difference {
			return newDifference(kindDatabase, d.Name, snapshot.TableID{Database: d.Name})
		},
		func(d snapshot.Database) []string { return []string{d.Create} })...)
	all = append(all, diffByName(want.Tables, have.Tables,
		func(t snapshot.Table) Difference { return newDifference(kindTable, t.ID().String(), t.ID()) },
		func(t snapshot.Table) []string {
			return []string{sqltext.Comparable(t.Create), t.Engine, t.KeyName, columnsText(t),
				fmt.Sprint(t.Key), fmt.Sprint(t.AutoIncrement)}
		})...)
	all = append(all, compareFingerprints(want, have)...)
	all = append(all, compareMembers(want, have)...)
	all = append(all, diffByName(want.Objects, have.Objects,
		func(o snapshot.Object) Difference {
			return newDifference(o.Kind, o.Database+"."+o.Name, snapshot.TableID{Database: o.Database, Name: o.Name})
		},
		func(o snapshot.Object) []string {
			create := strings.TrimRight(createAsOnMaster(o), "; \t\r\n") // MySQL keeps the semicolon if another statement followed
			return []string{create, o.SQLMode, o.Charset, o.Collation, o.DatabaseCollation, o.TimeZone}
		})...)
	isOwn := func(a snapshot.Account) bool { return slices.Contains(own, a.User+"@"+a.Host) }
	all = append(all, diffByName(slices.DeleteFunc(slices.Clone(want.Accounts), isOwn),
		slices.DeleteFunc(slices.Clone(have.Accounts), isOwn),
		accountDifference,
		func(a snapshot.Account) []string {
			grants := slices.Sorted(slices.Values(a.Grants))
			return append([]string{hashCreateUser(a.Create), a.DefaultRole}, grants...)
		})...)
	return all
}

// columnsText describes a table's columns for comparison. It omits storage details that differ between failoverd releases.
func columnsText(t snapshot.Table) string {
	columns := slices.Clone(t.Columns)
	for i := range columns {
		columns[i].Typed = false
	}
	return fmt.Sprint(columns)
}

// compareFingerprints finds definitions that differ between snapshot (want) and restored server (have) although their CREATE text is equal.
// It compares fingerprints, which are hashes of the definitions as the server reports them. Old snapshots have none and always pass.
func compareFingerprints(want, have snapshot.Schema) (all []Difference) {
	type definition struct{ create, proof string }
	index := func(s snapshot.Schema) map[string]definition {
		byName := map[string]definition{}
		for _, t := range s.Tables {
			byName["table "+t.ID().String()] = definition{t.Create, t.Proof}
		}
		for _, o := range s.Objects {
			byName[o.Kind+" "+o.Database+"."+o.Name] = definition{o.Create, o.Proof}
		}
		return byName
	}
	wanted, had := index(want), index(have)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		a, b := wanted[name], had[name]
		if a.proof != "" && a.proof != b.proof && a.create == b.create {
			all = append(all, Difference{Of: name,
				Text: fmt.Sprintf("is not defined as on the server that was backed up: its fingerprint is %s, should be %s", b.proof, a.proof)})
		}
	}
	return all
}

// createAsOnMaster returns an object's CREATE statement. For a replicated event it replaces DISABLE ON REPLICA by the
// event's status on the master, as a restore does.
func createAsOnMaster(o snapshot.Object) string {
	if !o.Asleep || o.AtMaster == snapshot.EventUnknown {
		return o.Create
	}
	status := " ENABLE"
	if o.AtMaster == snapshot.EventDisabled {
		status = " DISABLE"
	}
	for _, asleep := range []string{" DISABLE ON REPLICA", " DISABLE ON SLAVE"} {
		if before, after, found := strings.Cut(o.Create, asleep); found {
			return before + status + after
		}
	}
	return o.Create
}

// hashCreateUser returns a printable stand-in for secret, a CREATE USER statement, so that reports do not reveal its password hash.
func hashCreateUser(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return "CREATE USER with the fingerprint " + hex.EncodeToString(sum[:6])
}

// newDifference returns a Difference that only names its object.
func newDifference(kind, name string, id snapshot.TableID) Difference {
	return Difference{Of: kind + " " + name, kind: kind, id: id}
}

// accountDifference returns a Difference that only names an account.
func accountDifference(a snapshot.Account) Difference {
	return newDifference(kindAccount, a.User+"@"+a.Host, snapshot.TableID{Name: a.User})
}

// diffByName returns a Difference for each object that is missing, extra or changed in have, compared with want. It pairs objects by the
// name that subjectOf gives them. parts returns the attributes to compare.
func diffByName[T any](want, have []T, subjectOf func(T) Difference, parts func(T) []string) []Difference {
	index := func(all []T) map[string]T {
		byName := make(map[string]T, len(all))
		for _, one := range all {
			byName[subjectOf(one).Of] = one
		}
		return byName
	}
	wanted, had := index(want), index(have)
	var all []Difference
	add := func(object T, text string, extra bool) {
		d := subjectOf(object)
		d.Text, d.Extra = text, extra
		all = append(all, d)
	}
	for _, n := range slices.Sorted(maps.Keys(wanted)) {
		if other, there := had[n]; !there {
			add(wanted[n], "is missing", false)
		} else if a, b := parts(wanted[n]), parts(other); !slices.Equal(a, b) {
			add(other, "differs: "+firstDifference(a, b), false)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(had)) {
		if _, known := wanted[n]; !known {
			add(had[n], "is not in the snapshot", true)
		}
	}
	return all
}

// firstDifference describes the first position at which the two lists differ. It returns "" if they are equal.
func firstDifference(want, have []string) string {
	for i := range max(len(want), len(have)) {
		if i >= len(want) {
			return fmt.Sprintf("%q is unexpected", have[i])
		}
		if i >= len(have) {
			return fmt.Sprintf("%q is missing", want[i])
		}
		if want[i] != have[i] {
			return fmt.Sprintf("%q, should be %q", have[i], want[i])
		}
	}
	return ""
}
