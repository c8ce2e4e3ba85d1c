package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/testenv"
)

// IDs returns the rows of shop.ledger.
func IDs(ctx context.Context, db *sql.DB) (ids []string, err error) {
	rows, err := db.QueryContext(ctx, "SELECT id FROM shop.ledger")
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, rows.Err()
}

// JudgeServer is Judge for shop.ledger at a server. It ignores rows that the ledgers do not know, so clients may go on writing.
func JudgeServer(ctx context.Context, server *testenv.Server, ledgers ...Writes) (Verdict, error) {
	ids, err := IDs(ctx, server.DB())
	if err != nil {
		return Verdict{}, fmt.Errorf("ledger of %s: %w", server.Name, err)
	}
	writes := slices.Concat(ledgers...)
	return Judge(writes, nil, writes.Own(ids)), nil
}

// ErrDifferent is in the error of SameData when both servers were read, and differ.
var ErrDifferent = errors.New("the data differs")

// SameData compares tables of the schema shop at two servers: whether they exist, their number of columns and rows, and their
// checksums. tables are like "shop.ledger"; without any, all are compared. The caller sees to it that both servers have executed
// the same writes to them.
func SameData(ctx context.Context, master, replica *testenv.Server, tables ...string) error {
	want, err := digests(ctx, master, tables)
	if err != nil {
		return fmt.Errorf("%s: %w", master.Name, err)
	}
	if len(want) == 0 {
		return fmt.Errorf("%s has no table to compare", master.Name)
	}
	got, err := digests(ctx, replica, tables)
	if err != nil {
		return fmt.Errorf("%s: %w", replica.Name, err)
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("%w: %s has %+v, and %s has %+v", ErrDifferent, replica.Name, without(got, want), master.Name, without(want, got))
	}
	return nil
}

func without(all, others []digest) []digest {
	return slices.DeleteFunc(slices.Clone(all), func(d digest) bool { return slices.Contains(others, d) })
}

// digest is what SameData compares of one table.
type digest struct {
	table         string
	columns, rows int
	checksum      string
}

func digests(ctx context.Context, s *testenv.Server, tables []string) (all []digest, err error) {
	listed, err := s.DB().QueryContext(ctx, "SELECT CONCAT('shop.', TABLE_NAME) AS name, COUNT(*) FROM information_schema.COLUMNS "+
		"WHERE TABLE_SCHEMA = 'shop' GROUP BY name ORDER BY name")
	if err != nil {
		return nil, err
	}
	defer listed.Close()
	for listed.Next() {
		var d digest
		if err := listed.Scan(&d.table, &d.columns); err != nil {
			return nil, err
		}
		if len(tables) == 0 || slices.Contains(tables, d.table) {
			all = append(all, d)
		}
	}
	if err := listed.Err(); err != nil {
		return nil, err
	}
	for i := range all {
		d := &all[i]
		if err := s.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM "+d.table).Scan(&d.rows); err != nil {
			return nil, err
		}
		if err := s.DB().QueryRowContext(ctx, "CHECKSUM TABLE "+d.table).Scan(new(string), &d.checksum); err != nil {
			return nil, err
		}
	}
	return all, nil
}
