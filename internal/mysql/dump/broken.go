package dump

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// brokenTableErrors are the server's errors for a table without readable rows: discarded or
// missing tablespace, crashed table, corrupt index.
var brokenTableErrors = []uint16{1814, 1812, 1194, 1195, 1034, 1712}

// skipBrokenTables returns the readable tables, and a warning for each of the others. One broken table must not stop the backup.
func skipBrokenTables(ctx context.Context, s *session, tables []snapshot.Table) (whole []snapshot.Table, warnings []string, err error) {
	if probeTables(ctx, s, tables) == nil {
		return tables, nil, nil
	}
	for _, t := range tables {
		err := probeTables(ctx, s, []snapshot.Table{t})
		switch {
		case err == nil:
			whole = append(whole, t)
		case slices.Contains(brokenTableErrors, errorNumber(err)):
			warnings = append(warnings, fmt.Sprintf("table %s cannot be read and is left out: %s", t.ID(), err))
		default:
			return nil, nil, wrapLockError("read "+t.ID().String(), err)
		}
	}
	return whole, warnings, nil
}

// probeTables reads a row of each table.
func probeTables(ctx context.Context, s *session, tables []snapshot.Table) error {
	var parts []string
	for _, t := range tables {
		if !slices.Contains(rowlessEngines, t.Engine) {
			parts = append(parts, "(SELECT 1 FROM "+t.ID().Quoted()+" LIMIT 1)")
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return s.exec(ctx, strings.Join(parts, " UNION ALL "))
}
