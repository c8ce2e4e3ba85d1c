package mysql

import (
	"context"
	"database/sql"
)

// bootValues are what a running server tells of its variables at the next start, by name.
type bootValues map[string]bootValue

type bootValue struct {
	source    string // VARIABLE_SOURCE, such as COMPILED, GLOBAL, DYNAMIC
	now       string
	persisted string // empty when it is not persisted
}

func bootValuesOf(ctx context.Context, conn *sql.Conn) (bootValues, error) {
	rows, err := conn.QueryContext(ctx, bootSQL)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	out := bootValues{}
	for rows.Next() {
		var name string
		var b bootValue
		var persisted sql.NullString
		if err := rows.Scan(&name, &b.source, &b.now, &persisted); err != nil {
			return nil, err
		}
		b.persisted = persisted.String
		out[name] = b
	}
	return out, rows.Err()
}

// next is the variable's value after the next start, empty when that is not certain.
func (v bootValues) next(name string) string {
	switch b := v[name]; {
	case b.persisted != "":
		return b.persisted
	case b.source == "DYNAMIC", b.source == "PERSISTED": // either hides my.cnf
		return ""
	case name == "super_read_only" && b.now == "OFF" && v["read_only"].source == "DYNAMIC" && b.source != "COMPILED":
		return "" // setting read_only OFF takes super_read_only along without changing its source
	default:
		return b.now
	}
}

func (v bootValues) open() bool  { return v.next("super_read_only") == "OFF" }
func (v bootValues) armed() bool { return v.next("rpl_semi_sync_replica_enabled") == "ON" }
