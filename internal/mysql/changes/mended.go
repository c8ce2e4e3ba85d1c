package changes

import (
	"context"
	"slices"
	"strings"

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
	_, table, _ := sqltext.TriggerNames(o.Create)
	drop, err := r.findTransaction(ctx, r.all.Minus(executed).Union(r.From), func(t transaction) bool {
		names := namesIn(t.statement)
		removes := startsWith(t.statement, "DROP", "RENAME") || startsWith(t.statement, "ALTER TABLE") && names.has("rename") &&
			!names.has("column") && !names.has("index") && !names.has("key")
		return removes && (names.has(o.Name) || o.Kind == "trigger" && !startsWith(t.statement, "DROP INDEX") && names.has(table.Name()) ||
			startsWith(t.statement, dropDatabasePrefixes...) && names.has(o.Database))
	})
	if err != nil {
		return false, err
	}
	id := snapshot.TableID{Database: o.Database, Name: o.Name}
	if !drop.gtid.Empty() {
		return false, r.execUnlogged(ctx, []string{"DROP " + strings.ToUpper(o.Kind) + " " + sqltext.Identifier(id.Database, id.Name)})
	}
	r.MissingViews = slices.DeleteFunc(r.MissingViews, func(other snapshot.TableID) bool { return o.Kind == "view" && other == id })
	r.notes = append(r.notes, snapshot.Note{Of: o.Subject(), Text: o.Subject() + " is made after all: the binary log has mended it"})
	return true, nil
}
