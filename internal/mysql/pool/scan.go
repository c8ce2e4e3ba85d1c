package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/keyset"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
	"github.com/failoverd/failoverd/internal/warmth"
)

// Both take a database, a table and an index.
const (
	// sizeSQL reads the rows and the leaf pages. InnoDB's estimate lacks one row of each page.
	sizeSQL = `SELECT n_rows + MAX(stat_value), MAX(IF(index_name = %[3]s, stat_value, 0)) pages
 FROM mysql.innodb_table_stats JOIN mysql.innodb_index_stats USING (database_name, table_name)
 WHERE database_name = %[1]s AND table_name = %[2]s AND stat_name = 'n_leaf_pages' GROUP BY n_rows HAVING pages > 0`
	// partsSQL reads the columns of the index, and then those of the primary key.
	partsSQL = `SELECT s.COLUMN_NAME, c.DATA_TYPE, c.CHARACTER_SET_NAME, c.COLLATION_NAME, c.COLUMN_TYPE, s.NULLABLE = 'YES', s.COLLATION = 'D',
 s.INDEX_NAME = %[3]s, s.NON_UNIQUE, s.SUB_PART IS NULL AND s.COLUMN_NAME IS NOT NULL AND s.INDEX_TYPE = 'BTREE' AND s.IS_VISIBLE = 'YES'
 FROM information_schema.STATISTICS s LEFT JOIN information_schema.COLUMNS c
  ON c.TABLE_SCHEMA = %[1]s AND c.TABLE_NAME = %[2]s AND c.COLUMN_NAME = s.COLUMN_NAME
 WHERE s.TABLE_SCHEMA = %[1]s AND s.TABLE_NAME = %[2]s AND s.INDEX_NAME IN (%[3]s, 'PRIMARY')
 ORDER BY s.INDEX_NAME = 'PRIMARY', s.SEQ_IN_INDEX`
)

func (s *server) Scan(ctx context.Context, index warmth.Index) (warmth.Scan, error) {
	about := func(statement string) ([][]string, error) {
		return s.query(ctx, fmt.Sprintf(statement, sqltext.String(index.Database), sqltext.String(index.Table), sqltext.String(index.Name)))
	}
	parts, err := about(partsSQL)
	if len(parts) == 0 {
		return warmth.Scan{}, cmp.Or(err, fmt.Errorf("the table is gone or has no key, or account %s lacks SELECT for it", s.user))
	}
	key := keyOf(parts)
	if key == nil {
		return warmth.Scan{}, errors.New("SQL cannot walk such an index in order")
	}
	size, err := about(sizeSQL)
	if len(size) == 0 {
		return warmth.Scan{}, cmp.Or(err, errors.New("it has no persistent statistics"))
	}
	from := sqltext.Identifier(index.Database, index.Table) + " AS t FORCE INDEX (" + sqltext.Identifier(index.Name) + ")"
	return warmth.Scan{Index: index, Rows: number(size[0][0]), Pages: number(size[0][1]),
		First: s.piece(from, key, keyset.Range{Where: "TRUE", Varying: key})}, nil
}

// keyOf returns the columns by which an index is sorted, turned so that the highest key comes first. An index with a DESC part keeps
// its direction, or MySQL would sort it. It returns nil if ORDER BY cannot use the index.
func keyOf(parts [][]string) (key []verify.Column) {
	turned := !slices.ContainsFunc(parts, func(part []string) bool { return part[6] == "1" })
	for _, part := range parts {
		own, unique, sorted := part[7] == "1", parts[0][8] == "0", part[9] == "1"
		switch {
		case own && !sorted:
			return nil
		case !own && (unique || !sorted):
			return key
		case !slices.ContainsFunc(key, func(c verify.Column) bool { return c.Name == part[0] }):
			c := keyset.ColumnOf(part)
			c.Nullable, c.Descending = part[5] == "1", turned || part[6] == "1"
			key = append(key, c)
		}
	}
	return key
}

// piece reads the ranges one after the other. Joined by OR, MySQL may scan the index from its beginning instead.
func (s *server) piece(from string, key []verify.Column, ranges ...keyset.Range) warmth.Piece {
	if len(ranges) == 0 {
		return nil
	}
	return func(ctx context.Context, rows int64) (warmth.Piece, error) {
		var selects []string
		for _, r := range ranges {
			selects = append(selects, fmt.Sprintf("SELECT %s FROM %s WHERE %s ORDER BY %s", keyset.SelectList(key), from, r.Where,
				keyset.Order(r.Varying)))
		}
		statement := selects[0]
		if end := fmt.Sprintf(" LIMIT %d)", rows); len(selects) > 1 {
			statement = "(" + strings.Join(selects, end+" UNION ALL (") + end
		}
		last, err := s.query(ctx, fmt.Sprintf("%s LIMIT %d, 1", statement, rows-1))
		if len(last) == 0 {
			return nil, err
		}
		return s.piece(from, key, keyset.Ranges(key, keyset.Parse(key, last[0]), true)...), nil
	}
}
