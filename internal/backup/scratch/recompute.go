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

// maxSampleBytes is how much of a table is recomputed. Larger tables are sampled at random, because two time zones may differ for only a
// few hours of a day.
const maxSampleBytes = 64 << 20

// computedTable is a table with stored generated columns.
type computedTable struct {
	label, name   string // the table's name for messages, and quoted for SQL
	bytes         int64
	given, stored []string // the quoted names of the ordinary columns, and of the stored generated ones
}

// Recompute describes the stored generated columns whose values differ from what the backup's source would compute. It inserts rows into an
// empty table of the same definition to find out. It implements restore.DrillServer. settings holds the source's variables.
func (r drillServer) Recompute(ctx context.Context, settings map[string]string) (wrong []string, err error) {
	cn, err := r.server.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer cn.Close()
	zone, err := sourceTimeZone(ctx, cn, settings)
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
				t.label, sqltext.Unquote(c)))
		}
	}
	return wrong, nil
}

// recompute recomputes a sample of the table in a time zone, and returns the stored generated columns that differ.
func (t computedTable) recompute(ctx context.Context, cn *sql.Conn, zone string) (wrong []string, err error) {
	given, all := strings.Join(t.given, ", "), strings.Join(slices.Concat(t.given, t.stored), ", ")
	if err := conn.Exec(ctx, cn,
		fmt.Sprintf(likeComputedSQL, t.name),
		fmt.Sprintf(sampleSQL, all, t.name, maxSampleBytes, max(1, t.bytes)),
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

// computedTables lists the tables that have stored generated columns.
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

// sourceTimeZone returns the time zone of the backup's source, or "" if this server does not know it. The restore already reports that
// case. settings holds the source's variables.
func sourceTimeZone(ctx context.Context, cn *sql.Conn, settings map[string]string) (string, error) {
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
