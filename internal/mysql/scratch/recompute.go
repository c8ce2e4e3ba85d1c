package scratch

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// sampled is how much of a table is computed again, bytes: all of most, and of larger ones
// rows here and there, for a few hours of a day may tell two time zones apart.
const sampled = 64 << 20

// computedTable is a table with stored generated columns.
type computedTable struct {
	label, name   string // name is quoted
	bytes         int64
	given, stored []string // names of columns, quoted
}

// Recompute implements restore.DrillServer. It inserts rows into an empty table of the same definition, so that the server
// computes their generated columns as the source would.
func (r rehearsal) Recompute(ctx context.Context, settings map[string]string) (wrong []string, err error) {
	cn, err := r.server.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer cn.Close()
	zone, err := sourceZone(ctx, cn, settings)
	if err != nil || zone == "" {
		return nil, err
	}
	tables, err := computedTables(ctx, cn)
	if err != nil || len(tables) == 0 {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, conn.Exec(context.WithoutCancel(ctx), cn, dropComputedSQL, closeServerSQL))
	}()
	if err := conn.Exec(ctx, cn, append([]string{withoutLogSQL, openServerSQL}, makeComputedSQL...)...); err != nil {
		return nil, err
	}
	for _, t := range tables {
		columns, err := t.recompute(ctx, cn, zone)
		if err != nil {
			return nil, fmt.Errorf("compute columns of %s again: %w", t.label, err)
		}
		for _, c := range columns {
			wrong = append(wrong, fmt.Sprintf("table %s: its stored column %s has values that the source of the backup would not compute",
				t.label, sqltext.Name(c)))
		}
	}
	return wrong, nil
}

func (t computedTable) recompute(ctx context.Context, cn *sql.Conn, zone string) (wrong []string, err error) {
	given, all := strings.Join(t.given, ", "), strings.Join(slices.Concat(t.given, t.stored), ", ")
	if err := conn.Exec(ctx, cn,
		fmt.Sprintf(likeComputedSQL, t.name),
		fmt.Sprintf(sampleSQL, all, t.name, sampled, max(1, t.bytes)),
		fmt.Sprintf(zoneSQL, zone), fmt.Sprintf(computeSQL, given), fmt.Sprintf(zoneSQL, "+00:00"),
	); err != nil {
		return nil, err
	}
	for _, c := range t.stored {
		var alike bool
		if err := cn.QueryRowContext(ctx, fmt.Sprintf(alikeSQL, c)).Scan(&alike); err != nil {
			return nil, err
		}
		if !alike {
			wrong = append(wrong, c)
		}
	}
	return wrong, conn.Exec(ctx, cn, forgetComputedSQL)
}

func computedTables(ctx context.Context, cn *sql.Conn) (all []computedTable, err error) {
	var database, table, column string
	var stored bool
	var bytes int64
	err = conn.EachRow(ctx, cn, computedSQL, []any{&database, &table, &column, &stored, &bytes}, func() {
		name := sqltext.Identifier(database, table)
		if len(all) == 0 || all[len(all)-1].name != name {
			all = append(all, computedTable{label: database + "." + table, name: name, bytes: bytes})
		}
		t := &all[len(all)-1]
		if stored {
			t.stored = append(t.stored, sqltext.Identifier(column))
		} else {
			t.given = append(t.given, sqltext.Identifier(column))
		}
	})
	return all, err
}

// sourceZone is the source's time zone, empty where it is not known here: the restore has
// a note of that.
func sourceZone(ctx context.Context, cn *sql.Conn, settings map[string]string) (string, error) {
	zone := settings["time_zone"]
	if zone == "SYSTEM" {
		var own string
		if err := cn.QueryRowContext(ctx, systemZoneSQL).Scan(&own); err != nil {
			return "", err
		}
		switch settings["system_time_zone"] {
		case own:
		case "", "UTC", "GMT":
			zone = ""
		default:
			return "", nil
		}
	}
	zone = cmp.Or(zone, "+00:00")
	err := conn.Exec(ctx, cn, fmt.Sprintf(zoneSQL, zone), fmt.Sprintf(zoneSQL, "+00:00"))
	if _, refused := errors.AsType[*driver.MySQLError](err); refused {
		return "", nil
	}
	return zone, err
}
