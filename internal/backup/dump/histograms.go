package dump

import (
	"context"
	"fmt"
	"strconv"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// histogramsSQL lists each histogram's bucket count and auto-update option (since 8.4), without its values. Privilege: SELECT.
const histogramsSQL = `SELECT SCHEMA_NAME, TABLE_NAME, COLUMN_NAME, HISTOGRAM->>'$."number-of-buckets-specified"',
 HISTOGRAM->>'$."auto-update"' FROM information_schema.COLUMN_STATISTICS ORDER BY 1, 2, 3`

// readHistograms adds each table's histograms to tables. place maps a table to its index in tables.
func readHistograms(ctx context.Context, s *session, tables []snapshot.Table, place map[snapshot.TableID]int) error {
	rows, err := s.rows(ctx, histogramsSQL)
	if err != nil {
		return fmt.Errorf("histograms: %w", err)
	}
	for _, row := range rows {
		i, known := place[snapshot.TableID{Database: row[0], Name: row[1]}]
		if !known {
			continue
		}
		buckets, err := strconv.Atoi(row[3])
		if err != nil {
			return fmt.Errorf("histogram of %s.%s: %w", tables[i].ID(), row[2], err)
		}
		tables[i].Histograms = append(tables[i].Histograms, snapshot.Histogram{Column: row[2], Buckets: buckets, AutoUpdate: row[4] == "true"})
	}
	return nil
}
