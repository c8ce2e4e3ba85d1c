package replace

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// This file decides which tables get their rows under their own name. Only those rows reach a replica with replicate-do-table, which
// has no work table. They must be one transaction, or a replica's clients and a new master would see a part of them. So there are limits.
// It is done only on request: it locks the tables for long, and a replica whose rows differ from the master's stops, where RENAME heals it.

// maxCopiedRows is how many rows one transaction may copy, beside maxLockedCopy.
const maxCopiedRows = 250_000

var tooLarge = fmt.Sprintf("one transaction takes at most %d MB and %d rows", maxLockedCopy>>20, maxCopiedRows)

// ownName says how a table gets the rows of its work table under its own name. One that exists is refilled, and its former rows go to
// Spare. One that is missing is created with its rows, and waits as Spare for the switch.
type ownName struct {
	Spare   snapshot.TableID `json:"spare"`
	Columns string           `json:"columns"`
	// Create is the definition that a refilled table must have, or the statement that creates a missing one. Neither has foreign keys.
	Create string `json:"create"`
	// Zone has the source's time zone settings, if the table has stored generated columns.
	Zone map[string]string `json:"zone,omitempty"`
	// Checks are those of the work table, whose names the created table needs.
	Checks []string `json:"checks,omitempty"`

	spare snapshot.Table // the definition of Spare, for a refilled table
}

// refills reports whether the table stays, and only its rows are replaced.
func (m tableMove) refills() bool { return m.Own != nil && m.Kept.Name != "" }

// creates reports whether the table is missing, and is created with its rows.
func (m tableMove) creates() bool { return m.Own != nil && m.Kept.Name == "" }

// extent is the size of a table's values.
type extent struct{ rows, bytes int64 }

func (e extent) plus(other extent) extent { return extent{e.rows + other.rows, e.bytes + other.bytes} }
func (e extent) fits() bool               { return e.rows <= maxCopiedRows && e.bytes <= maxLockedCopy }

// extents has the size of a table at the restored point, and that of the table it replaces.
type extents struct{ restored, former extent }

// measure returns the sizes of the loaded tables and of those that they replace. What cannot be measured counts as too large.
func (l *Live) measure(ctx context.Context, cn *sql.Conn, live catalog) (map[snapshot.TableID]extents, error) {
	all := map[snapshot.TableID]extents{}
	for id, t := range l.work {
		sum := []string{"0"}
		for _, c := range t.Columns {
			sum = append(sum, fmt.Sprintf(lengthSQL, sqltext.Identifier(c.Name)))
		}
		read := func(table snapshot.TableID) (e extent, err error) {
			err = cn.QueryRowContext(ctx, fmt.Sprintf(extentSQL, strings.Join(sum, " + "), table.Quoted(), maxCopiedRows+1)).Scan(&e.rows, &e.bytes)
			if conn.ErrorNumber(err) != 0 {
				return extent{rows: maxCopiedRows + 1}, nil
			}
			return e, err
		}
		e := extents{restored: extent{bytes: l.loaded[id].Load()}}
		var err error
		if e.restored.fits() {
			e.restored, err = read(t.ID())
		}
		if err == nil && e.restored.fits() && hasKey(live.isView, id) {
			e.former, err = read(id)
		}
		if err != nil {
			return nil, err
		}
		all[id] = e
	}
	return all, nil
}

// hasDefinition reports whether a table is defined as create says, apart from its foreign keys and its counter.
func hasDefinition(d sqltext.Definition, create string) bool {
	return sqltext.Equal(d.Without(sqltext.IsForeignKey).String(), create, sqltext.AutoIncrement)
}

// whyOnlyRenamed says why a table cannot get its rows under its own name. It is empty if it can.
func (p *planner) whyOnlyRenamed(t snapshot.Table, m tableMove) string {
	d, size := p.restored[t.ID()].Without(sqltext.IsForeignKey), p.live.extents[t.ID()]
	switch {
	case !p.live.chain.logsRows:
		return "binlog_format is not ROW"
	case !t.IsInnoDB():
		return "it is not in InnoDB"
	case len(t.Members) > 0 || len(t.Columns) == 0 || strings.Contains(t.Create, "`FTS_DOC_ID`"):
		return "its columns cannot be copied exactly"
	case !size.restored.fits():
		return tooLarge
	case m.Kept.Name == "":
		if sqltext.IndexUnquoted(t.Create, " GENERATED ALWAYS AS ") >= 0 || len(d.DroppedDefaults()) > 0 {
			return "CREATE TABLE … SELECT cannot make its columns"
		}
		if slices.ContainsFunc(p.ownedNamesOf(t.ID()), func(n ownedName) bool { return n.kind == kindCheck && p.live.owners[n].name != "" }) {
			return "another table has the name of its check"
		}
	case !hasDefinition(p.live.definitions[m.To], d.String()):
		return "its definition has changed"
	case p.mixesEngines():
		return "it cannot be locked together with tables outside InnoDB"
	case !p.refilled.restored.plus(size.restored).fits() || !p.refilled.former.plus(size.former).fits():
		return tooLarge + ", for all replaced tables together"
	case len(t.Key) == 0: // a replica with other rows than the master would keep them beside the restored ones, and go on
		return "it has no key"
	}
	return ""
}

// mixesEngines reports whether a restored or replaced table is outside InnoDB, or may be.
func (p *planner) mixesEngines() bool {
	return slices.ContainsFunc(p.job.Schema.Tables, func(t snapshot.Table) bool { return !t.IsInnoDB() }) ||
		slices.ContainsFunc(sortedIDs(p.keptAs), func(id snapshot.TableID) bool {
			return sqltext.IndexUnquoted(p.live.definitions[id].Tail, " ENGINE=InnoDB") < 0
		})
}

// planOwnNames chooses the tables that get their rows under their own name, and notes the others. No filter lists a copy.
func (p *planner) planOwnNames(taken map[snapshot.TableID]bool) {
	if p.Part.Renames() || len(p.Moves) == 0 {
		return
	}
	if !p.live.chain.inPlace {
		if p.live.chain.replicas > 0 {
			p.Notes = append(p.Notes, renamedNote(p.Moves[0].To, "--in-place was not given"))
		}
		return
	}
	for i, t := range p.job.Schema.Tables {
		m := &p.Moves[i]
		if why := p.whyOnlyRenamed(t, *m); why != "" {
			if p.live.chain.replicas > 0 {
				p.Notes = append(p.Notes, renamedNote(m.To, why))
			}
			continue
		}
		var columns []string
		for _, c := range t.Columns {
			columns = append(columns, c.Name)
		}
		d := p.restored[t.ID()].Without(sqltext.IsForeignKey)
		m.Own = &ownName{Spare: freeWorkTable(m.To, taken), Columns: sqltext.Identifiers(columns, ", "), Create: d.String()}
		taken[m.Own.Spare] = false
		if m.refills() {
			p.planRefill(t, d, *m)
		} else {
			p.planCreation(t, d, *m)
		}
		for _, h := range t.Histograms {
			p.Unlocked = append(p.Unlocked, step{Of: "histogram of " + m.To.String(), In: m.To.Database, SQL: load.HistogramStatement(t.ID(), h)})
		}
	}
}

func (p *planner) planRefill(t snapshot.Table, d sqltext.Definition, m tableMove) {
	size := p.live.extents[t.ID()]
	p.refilled = extents{p.refilled.restored.plus(size.restored), p.refilled.former.plus(size.former)}
	if settings := p.job.Schema.Settings; t.HasStoredColumns() {
		m.Own.Zone = map[string]string{"time_zone": settings["time_zone"], "system_time_zone": settings["system_time_zone"]}
	}
	for _, h := range p.live.histograms[m.To] {
		p.Unlocked = append(p.Unlocked, step{Of: "histogram of " + m.To.String(), In: m.To.Database,
			SQL: fmt.Sprintf(dropHistogramSQL, sqltext.Identifier(m.To.Name), sqltext.Identifier(h.Column))})
	}
	d = d.Without(func(item string) bool { name, _ := sqltext.CutCheck(item); return name != "" })
	d.Head = "CREATE TABLE " + sqltext.Identifier(m.Own.Spare.Name)
	t.Name, t.Create = m.Own.Spare.Name, d.String()
	m.Own.spare = t
}

// planCreation marks the created table with a check that has the name of Spare, so that the next restore knows it after a kill.
func (p *planner) planCreation(t snapshot.Table, d sqltext.Definition, m tableMove) {
	mark := sqltext.Identifier(m.Own.Spare.Name)
	d.Items = append(d.Items, fmt.Sprintf(markClause, mark))
	m.Own.Create = load.TableStatement(d, t)
	p.After = append(p.After, alterStep(m.To, "DROP CHECK "+mark, errNoCheck))
}
