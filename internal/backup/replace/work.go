package replace

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// maxName is the most characters in the name of a table or constraint.
	maxName = 64
	// workStem is how much of a table's name its work table keeps. That leaves room for _chk_N in the names of its checks.
	workStem = 36
	// maxLockedCopy is how many bytes of rows may be copied while the tables are locked. That takes a few seconds.
	maxLockedCopy = 32 << 20
)

// workTablePrefix returns the name of a table's work table, without its number.
func workTablePrefix(name string) string { return truncate(name, workStem) + "_" + workPrefix }

// freeWorkTable names the table that is filled beside to, and then takes its place.
func freeWorkTable(to snapshot.TableID, taken map[snapshot.TableID]bool) snapshot.TableID {
	for n := 1; ; n++ {
		if id := (snapshot.TableID{Database: to.Database, Name: fmt.Sprint(workTablePrefix(to.Name), n)}); !hasKey(taken, id) {
			return id
		}
	}
}

func isWorkTable(name string) bool {
	stem := strings.TrimRight(name, "0123456789")
	return stem != name && strings.HasSuffix(stem, "_"+workPrefix)
}

// planWorkTable defines a table's work table, and gives its CHECK constraints names that are free in the destination database. A replaced
// table loses a check whose name is needed. Until then the work table has that check under a spare name.
func (p *planner) planWorkTable(t snapshot.Table, m tableMove) {
	id, d := t.ID(), p.restored[t.ID()].Without(sqltext.IsForeignKey)
	d.Head = "CREATE TABLE " + sqltext.Identifier(m.Work.Name)
	// A MERGE table cannot be opened while its members have the names of work tables.
	if rest, union := sqltext.CutUnion(d.Tail); union != "" {
		d.Tail, p.Unlocked = rest, append(p.Unlocked, alterStep(m.To, union, 0))
	}
	var spares, renames []string
	for i, item := range d.Items {
		name, rest := sqltext.CutCheck(item)
		if name == "" {
			continue
		}
		name = p.freeName(kindCheck, m.To, truncate(nameAfterRename(name, "_chk_", id, m.To), maxName))
		if o, there := p.live.owners[ownedAs(kindCheck, m.To.Database, name)]; there && !m.refills() &&
			nameAfterRename(o.name, "_chk_", o.table, p.keptAs[o.table]) == o.name {
			p.Before = append(p.Before, alterStep(o.table, "DROP CHECK "+sqltext.Identifier(o.name), errNoCheck))
		}
		meanwhile := nameAfterRename(name, "_chk_", m.To, m.Work)
		if _, taken := p.live.owners[ownedAs(kindCheck, m.To.Database, meanwhile)]; taken || truncate(meanwhile, maxName) != meanwhile {
			meanwhile = p.spareCheckName(m.To.Database, name)
			spares = append(spares, name+" is named "+meanwhile)
			renames = append(renames, "DROP CHECK "+sqltext.Identifier(meanwhile)+", ADD CONSTRAINT "+sqltext.Identifier(name)+" "+rest)
		}
		d.Items[i] = "CONSTRAINT " + sqltext.Identifier(meanwhile) + " " + rest
		if m.creates() {
			m.Own.Checks = append(m.Own.Checks, d.Items[i])
		}
	}
	// MySQL renames a check only by copying the table, and computes stored columns again when it does.
	switch rename := alterStep(m.To, strings.Join(renames, ", "), errNoCheck); {
	case len(renames) == 0 || m.Own != nil:
	case p.copied+p.live.loaded[id] <= maxLockedCopy && !t.HasStoredColumns():
		p.copied, p.After = p.copied+p.live.loaded[id], append(p.After, rename)
	default:
		p.note(fmt.Sprintf("in %s the check %s, and works as before. MySQL can only rename it by copying the table, which blocks writes",
			m.To, strings.Join(spares, ", ")), fmt.Sprintf(useSQL+"; %s", sqltext.Identifier(rename.In), rename.SQL))
	}
	t.Database, t.Name, t.Create = m.Work.Database, m.Work.Name, d.String()
	p.work[id] = t
}

// spareCheckName returns a name like that of a check, which neither the server nor a restored table has in the database.
func (p *planner) spareCheckName(database, name string) string {
	for n := 1; ; n++ {
		spare := fmt.Sprintf("%s_undo_%d", truncate(name, workStem), n)
		owned := ownedAs(kindCheck, database, spare)
		_, taken := p.live.owners[owned]
		if !taken && !p.given[owned] && !slices.ContainsFunc(p.job.Schema.Tables, func(t snapshot.Table) bool {
			return strings.Contains(t.Create, sqltext.Identifier(spare))
		}) {
			p.given[owned] = true
			return spare
		}
	}
}

// dropWork drops what this or an earlier restore has made for its work. The database with the stored plan goes first, because a plan
// without its work tables would look as if they had been renamed into place.
func (l *Live) dropWork(ctx context.Context, cn *sql.Conn) error {
	names, err := conn.Column[string](ctx, cn, workDatabasesSQL)
	if err != nil {
		return err
	}
	slices.Sort(names)
	for _, name := range names {
		if err := conn.Exec(ctx, cn, fmt.Sprintf(dropDatabaseSQL, sqltext.Identifier(name))); err != nil {
			return err
		}
	}
	present, err := readTables(ctx, cn)
	if err != nil {
		return err
	}
	for id, isView := range present {
		if isWorkTable(id.Name) && !isView {
			if err := dropWorkTable(ctx, cn, id); err != nil {
				return err
			}
		}
	}
	for _, name := range l.created {
		held, err := conn.Value[int](ctx, cn, contentsSQL, name)
		if err == nil && held == 0 {
			err = conn.Exec(ctx, cn, fmt.Sprintf(dropDatabaseSQL, sqltext.Identifier(name)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func dropWorkTable(ctx context.Context, cn *sql.Conn, id snapshot.TableID) error {
	return step{In: id.Database, SQL: fmt.Sprintf(dropTableSQL, sqltext.Identifier(id.Name)), Done: errUnknownDB}.run(ctx, cn)
}
