package changes

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createMended creates those of the broken objects that the binary log has mended so far, as by adding a dropped column again. It reports
// whether there were any. The applier must not run.
func (r *replay) createMended(ctx context.Context, broken []snapshot.Object) (some bool, err error) {
	broken = slices.Clone(broken)
	for i := 0; i < len(broken) && r.player.Loader != nil; i++ {
		o := broken[i]
		made, err := r.player.Loader.CreateMissing(ctx, o)
		if err != nil {
			return some, err
		}
		if !made {
			continue
		}
		if made, err = r.keepUnlessDropped(ctx, o); err != nil {
			return some, err
		}
		some, r.Broken = some || made, slices.DeleteFunc(r.Broken, func(other snapshot.Object) bool { return other == o })
		broken, i = slices.Delete(broken, i, i+1), -1 // an earlier view may select from it
	}
	return some, nil
}

// keepUnlessDropped drops an object that was just made if the binary log may have dropped or renamed it by now. That log is read only
// here, because most broken objects stay so.
func (r *replay) keepUnlessDropped(ctx context.Context, o snapshot.Object) (kept bool, err error) {
	executed, err := r.executed(ctx)
	if err != nil {
		return false, err
	}
	id := snapshot.TableID{Database: o.Database, Name: o.Name}
	_, table, _ := sqltext.TriggerNames(o.Create)
	drop, err := r.findTransaction(ctx, r.all.Minus(executed).Union(r.From), func(t transaction) bool {
		q, names := t.statement, namesIn(t.statement)
		removes := startsWith(q, "DROP", "RENAME") && !startsWith(q, "DROP INDEX") || startsWith(q, "ALTER TABLE") && names.has("rename") &&
			!names.has("column") && !names.has("index") && !names.has("key")
		return removes && (mayName(q, id) || o.Kind == "trigger" && mayName(q, snapshot.TableID{Database: o.Database, Name: table.Name()}) ||
			startsWith(q, dropDatabasePrefixes...) && names.has(o.Database))
	})
	if err != nil {
		return false, err
	}
	if !drop.gtid.Empty() {
		return false, r.execUnlogged(ctx, []string{"DROP " + strings.ToUpper(o.Kind) + " " + sqltext.Identifier(id.Database, id.Name)})
	}
	r.MissingViews = slices.DeleteFunc(r.MissingViews, func(other snapshot.TableID) bool { return o.Kind == "view" && other == id })
	n := snapshot.Note{Of: o.Subject(), Text: o.Subject() + " is made after all: the binary log has mended it"}
	if o.Kind == "trigger" {
		if err := r.db.QueryRowContext(ctx, firesAfterOthersSQL, o.Database, o.Name).Scan(&n.Differs); err != nil {
			return true, err
		}
		if n.Differs {
			n.Text += ". It fires after the table's other triggers now, and may have come before them at the source"
		}
	}
	return true, r.addDifference(ctx, n)
}

// noteRenamedStandIns names the load's stand-ins for broken views that have other names by now.
func (r *replay) noteRenamedStandIns(ctx context.Context) error {
	if len(r.MissingViews) == 0 {
		return nil
	}
	var id snapshot.TableID
	return conn.EachRow(ctx, r.db, brokenStandInsSQL, []any{&id.Database, &id.Name}, func() {
		if !slices.Contains(r.MissingViews, id) {
			r.notes = append(r.notes, snapshot.Note{Of: "view " + id.String(),
				Text: "view " + id.String() + " is only a stand-in for one that was broken at the source"})
		}
	})
}

// mayName reports whether a statement has the name of id, with its database or while that is the default one.
func mayName(q event.Query, id snapshot.TableID) bool {
	tokens, certain := q.Tokens()
	for i, t := range tokens {
		database := q.Database
		if i >= 2 && tokens[i-1].Is(".") {
			database = tokens[i-2].Name()
		}
		if strings.EqualFold(t.Name(), id.Name) && strings.EqualFold(database, id.Database) {
			return true
		}
	}
	return !certain
}
