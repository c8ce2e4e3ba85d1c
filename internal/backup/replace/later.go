package replace

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file says what a replaced table has gained since the restored point, and so loses.

// tableElement is a column, an index or a check of a table.
type tableElement struct {
	kind, name string // kind is the keyword in ALTER TABLE … DROP
	item       string // the element's line in SHOW CREATE TABLE
}

// kindColumn is the kind of a tableElement that is a column.
const kindColumn = "COLUMN"

func (m tableElement) String() string {
	return strings.TrimSpace(strings.ToLower(m.kind) + " " + m.name)
}

func (m tableElement) hasSameName(other tableElement) bool {
	return m.kind == other.kind && strings.EqualFold(m.name, other.name)
}

// dropClause returns the ALTER TABLE clause that drops the element.
func (m tableElement) dropClause() string {
	if m.name == "" {
		return "DROP " + m.kind
	}
	return "DROP " + m.kind + " " + sqltext.Identifier(m.name)
}

// elementsOf returns a table's columns, indexes and checks, with the names that they have after RENAME TABLE from TO to.
func elementsOf(d sqltext.Definition, from, to snapshot.TableID) (all []tableElement) {
	for _, item := range d.WithInheritedCollation().Items {
		switch name, rest := sqltext.CutCheck(item); {
		case sqltext.ColumnName(item) != "":
			all = append(all, tableElement{kindColumn, sqltext.ColumnName(item), item})
		case sqltext.KeyName(item) != "":
			all = append(all, tableElement{"INDEX", sqltext.Unquote(sqltext.KeyName(item)), item})
		case strings.HasPrefix(item, "PRIMARY KEY "):
			all = append(all, tableElement{"PRIMARY KEY", "", item})
		case name != "":
			name = nameAfterRename(name, "_chk_", from, to)
			all = append(all, tableElement{kindCheck, name, "CONSTRAINT " + sqltext.Identifier(name) + " " + rest})
		}
	}
	return all
}

// noteLostChanges adds notes on the schema changes that a live table loses when the restored table replaces it. former is the live table's
// present name, and to is the restored table's name.
func (p *planner) noteLostChanges(former, to snapshot.TableID) {
	now, known := p.live.definitions[former]
	if !known {
		p.note(fmt.Sprintf("the definition of %s cannot be read, so it is not known which later columns and indexes it loses", former), "")
		return
	}
	then := p.restored[to]
	has, had := elementsOf(now, former, to), elementsOf(then, to, to)
	var later, changed, again []tableElement
	var adds, changes, drops []string
	for _, m := range has {
		switch at := slices.IndexFunc(had, m.hasSameName); {
		case at < 0:
			later, adds = append(later, m), append(adds, "ADD "+m.item)
		case now.ComparableItem(m.item) == then.ComparableItem(had[at].item):
		case m.kind == kindColumn:
			changed, changes = append(changed, m), append(changes, "MODIFY "+m.item)
		default:
			changed, changes = append(changed, m), append(changes, m.dropClause()+", ADD "+m.item)
		}
	}
	for _, m := range had {
		if !slices.ContainsFunc(has, m.hasSameName) {
			again, drops = append(again, m), append(drops, m.dropClause())
		}
	}
	note := func(format string, members []tableElement, clauses []string) {
		if len(members) > 0 {
			p.note(fmt.Sprintf(format, to, joinNames(members)), fmt.Sprintf(alterSQL, to.Quoted(), strings.Join(clauses, ", ")))
		}
	}
	note("%s loses what was added after the restored point: %s", later, adds)
	note("%s loses the later changes of: %s", changed, changes)
	note("%s gets back what was dropped after the restored point: %s", again, drops)
	p.noteOptions(to, now, then)
	for _, m := range later {
		if m.kind == kindColumn {
			p.noteColumnUsers(to, m.name)
		} else if m.kind == kindCheck && !strings.HasPrefix(m.name, to.Name+"_chk_") { // its name must be free for the note's SQL
			p.Before = append(p.Before, alterStep(former, m.dropClause(), errNoCheck))
		}
	}
	restored := p.job.Schema.Tables[slices.IndexFunc(p.job.Schema.Tables, func(t snapshot.Table) bool { return t.ID() == to })]
	for _, h := range p.live.histograms[former] {
		if !slices.ContainsFunc(restored.Histograms, func(b snapshot.Histogram) bool { return b.Column == h.Column }) {
			p.note(fmt.Sprintf("%s loses the later histogram of column %s", to, h.Column),
				load.HistogramStatement(to, h))
		}
	}
}

// noteOptions warns the operator of the table options and partitions that differ between the live table (now) and the restored one (then).
// to is the table's name.
func (p *planner) noteOptions(to snapshot.TableID, now, then sqltext.Definition) {
	options, partitions, _ := strings.Cut(sqltext.Without(now.Tail, sqltext.AutoIncrement), "\n")
	oldOptions, oldPartitions, _ := strings.Cut(sqltext.Without(then.Tail, sqltext.AutoIncrement), "\n")
	unordered := func(text string) []string { return slices.Sorted(slices.Values(sqltext.ComparableWords(text))) }
	if !slices.Equal(unordered(options), unordered(oldOptions)) {
		p.note(fmt.Sprintf("%s loses its later options,%s, and gets%s", to, options, oldOptions),
			fmt.Sprintf(alterSQL, to.Quoted(), strings.TrimSpace(options)))
	}
	switch {
	case slices.Equal(sqltext.ComparableWords(partitions), sqltext.ComparableWords(oldPartitions)):
	case partitions == "":
		p.note(fmt.Sprintf("%s gets back its partitions", to), fmt.Sprintf(alterSQL, to.Quoted(), "REMOVE PARTITIONING"))
	default:
		p.note(fmt.Sprintf("%s loses the later changes of its partitions", to),
			fmt.Sprintf(alterSQL, to.Quoted(), strings.ReplaceAll(partitions, "\n", " ")))
	}
}

// noteColumnUsers adds a note on the views and stored programs that stay and name a column which the table loses.
func (p *planner) noteColumnUsers(table snapshot.TableID, column string) {
	var users []string
	for _, o := range p.live.bodies {
		replaced := slices.ContainsFunc(p.objects, func(b snapshot.Object) bool { return b.Kind != "trigger" && nameOf(b) == nameOf(o) }) &&
			p.Part.Replace
		if !replaced && mentions(o, table.Name) && mentions(o, column) && (o.Database == table.Database || mentions(o, table.Database)) {
			users = append(users, nameOf(o))
		}
	}
	if len(users) > 0 {
		p.note(fmt.Sprintf("these name the column %s, and may fail until %s has it again: %s", column, table, strings.Join(users, ", ")), "")
	}
}

// mentions reports whether name occurs as an identifier anywhere in an object's statement.
func mentions(o snapshot.Object, name string) bool {
	tokens, _ := tokensOf(o)
	return slices.ContainsFunc(tokens, func(t sqltext.Token) bool { return strings.EqualFold(t.Name(), name) })
}

// joinNames joins the names with commas.
func joinNames[T fmt.Stringer](things []T) string {
	names := make([]string, len(things))
	for i, thing := range things {
		names[i] = thing.String()
	}
	return strings.Join(names, ", ")
}
