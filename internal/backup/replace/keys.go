package replace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// foreignKey is a foreign key that a partial restore inspects or creates.
type foreignKey cascade.Key

// foreignKeys returns the foreign keys in the definition of a table.
func foreignKeys(table snapshot.TableID, d sqltext.Definition) (keys []foreignKey) {
	for _, k := range cascade.KeysOf(table, d.String()) {
		keys = append(keys, foreignKey(k))
	}
	return keys
}

// String names the key in notes.
func (k foreignKey) String() string { return "foreign key " + k.Name + " of " + k.Child.String() }

// addSQL returns the ALTER TABLE that adds the key. With foreign_key_checks off, it changes only the definition.
func (k foreignKey) addSQL() string { return fmt.Sprintf(alterSQL, k.Child.Quoted(), k.addClause()) }

func (k foreignKey) addClause() string {
	parent := k.Parent.Quoted()
	if k.Parent.Database == k.Child.Database {
		parent = sqltext.Identifier(k.Parent.Name)
	}
	clause := fmt.Sprintf("ADD CONSTRAINT %s FOREIGN KEY (%s) REFERENCES %s (%s)", sqltext.Identifier(k.Name),
		sqltext.Identifiers(k.Columns, ", "), parent, sqltext.Identifiers(k.ParentColumns, ", "))
	if k.OnDelete != "" {
		clause += " ON DELETE " + string(k.OnDelete)
	}
	if k.OnUpdate != "" {
		clause += " ON UPDATE " + string(k.OnUpdate)
	}
	return clause
}

// isEquivalent reports whether two foreign keys on the same columns have the same parent, parent columns and actions.
func (k foreignKey) isEquivalent(other foreignKey) bool {
	same := func(a, b sqltext.Action) bool { return a == b || !a.ChangesRows() && !b.ChangesRows() }
	return k.Parent == other.Parent && slices.Equal(k.ParentColumns, other.ParentColumns) && same(k.OnDelete, other.OnDelete) &&
		same(k.OnUpdate, other.OnUpdate)
}

// countOrphansSQL is the query that counts the child's rows whose parent is missing.
func (k foreignKey) countOrphansSQL() string {
	var given, equal []string
	for i, column := range k.Columns {
		column = sqltext.Identifier(column)
		given, equal = append(given, "c."+column+" IS NOT NULL"), append(equal, "p."+sqltext.Identifier(k.ParentColumns[i])+" = c."+column)
	}
	return fmt.Sprintf(orphansSQL, k.Child.Quoted(), strings.Join(given, " AND "), k.Parent.Quoted(), strings.Join(equal, " AND "))
}

// whyIncompatible says why MySQL would refuse the key between tables with these definitions. It is empty if no reason is known.
func (k foreignKey) whyIncompatible(child, parent sqltext.Definition) string {
	for i, column := range k.ParentColumns {
		from, _ := sqltext.KeyTypeOf(child, k.Columns[i])
		switch to, there := sqltext.KeyTypeOf(parent, column); {
		case !there:
			return fmt.Sprintf("%s has no column %s", k.Parent, column)
		case from.ConflictsWith(to):
			return fmt.Sprintf("%s.%s is %s and %s.%s is %s", k.Child, k.Columns[i], from, k.Parent, column, to)
		}
	}
	var primary []string // InnoDB appends it to every index
	for _, item := range parent.Items {
		if strings.HasPrefix(item, "PRIMARY KEY ") {
			primary = sqltext.IndexColumns(item)
		}
	}
	for _, item := range parent.Items {
		if sqltext.KeyName(item) == "" && !strings.HasPrefix(item, "PRIMARY KEY ") {
			continue
		}
		columns := slices.Concat(sqltext.IndexColumns(item), slices.DeleteFunc(slices.Clone(primary), func(c string) bool {
			return slices.Contains(sqltext.IndexColumns(item), c)
		}))
		if slices.EqualFunc(columns[:min(len(columns), len(k.ParentColumns))], k.ParentColumns, strings.EqualFold) {
			return ""
		}
	}
	return fmt.Sprintf("%s has no index on %s", k.Parent, strings.Join(k.ParentColumns, ", "))
}

// wasBroken reports whether the two ends of a key did not fit each other at the restored point. MySQL lets that happen under
// foreign_key_checks = 0, as when tables are converted to another character set one by one. k has the backup's names.
func (p *planner) wasBroken(k foreignKey) bool {
	for _, t := range p.job.Schema.Tables {
		if t.ID() == k.Child && t.BrokenKeys[k.Name] != "" {
			return true
		}
	}
	child, hasChild := p.inBackup(k.Child)
	parent, hasParent := p.inBackup(k.Parent)
	return hasChild && hasParent && k.whyIncompatible(child, parent) != ""
}

// inBackup returns the definition that a table had at the restored point.
func (p *planner) inBackup(id snapshot.TableID) (d sqltext.Definition, there bool) {
	if d, there = p.restored[id]; there {
		return d, true
	}
	at := slices.IndexFunc(p.job.Others, func(t snapshot.Table) bool { return t.ID() == id })
	if at < 0 {
		return d, false
	}
	d, err := sqltext.ParseDefinition(p.job.Others[at].Create)
	return d, err == nil
}

// brokenKeyNote is the note on a key that is left out because its ends did not fit each other before the restore either.
func brokenKeyNote(what, why, statement string) snapshot.Note {
	return snapshot.Note{Of: what, SQL: strings.ToValidUTF8(statement, "?"),
		Text: fmt.Sprintf("%s is left out, and did not fit before either: %s. Make both tables fit, then add it", what, why)}
}

// noteRelatedTables adds notes on the tables that are not restored but have foreign keys to or from restored ones.
func (p *planner) noteRelatedTables() {
	graph := cascade.GraphOf(slices.Concat(p.job.Schema.Tables, p.job.Others))
	graph.Add(p.live.references...)
	causes, reached := map[snapshot.TableID]bool{}, map[snapshot.TableID]bool{}
	for id := range p.restored {
		for _, c := range slices.Concat(graph.Follow(cascade.Change{Table: id, Deletes: true}), graph.Follow(cascade.Change{Table: id})) {
			if !hasKey(p.restored, c.Table) && hasKey(p.live.isView, c.Table) && !hasKey(p.keptAs, c.Table) {
				causes[id], reached[c.Table] = true, true
			}
		}
	}
	if len(reached) > 0 {
		p.note(fmt.Sprintf("rows that a foreign key's cascade from %s has deleted or changed do not come back in %s: "+
			"restore these tables too if you need those rows", joinNames(sortedIDs(causes)), joinNames(sortedIDs(reached))), "")
	}
	staying := map[snapshot.TableID]bool{}
	for _, k := range p.keys {
		for _, id := range []snapshot.TableID{k.Child, k.Parent} {
			if !hasKey(p.restored, id) && hasKey(p.live.isView, id) {
				staying[id] = true
			}
		}
	}
	if len(staying) > 0 {
		p.note(fmt.Sprintf("foreign keys tie the restored tables to others that are not restored, so rows may be left without their parent: %s",
			joinNames(sortedIDs(staying))), "")
	}
}
