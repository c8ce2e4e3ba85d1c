package conn

import (
	"context"
	"database/sql"
)

// Querier runs SQL queries. *sql.DB and *sql.Conn implement it.
type Querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// EachRow runs query with args. For each row, it scans the columns into the pointers in into, and then calls use.
func EachRow(ctx context.Context, q Querier, query string, into []any, use func(), args ...any) error {
	rows, err := q.QueryContext(ctx, query, args...)
	if err != nil {
		return WithoutValues(err)
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return err
		}
		use()
	}
	return WithoutValues(rows.Err())
}

// Column returns the result of a query that selects one column. With an error, it returns the values that were read before it.
func Column[T any](ctx context.Context, q Querier, query string, args ...any) (values []T, err error) {
	var value T
	err = EachRow(ctx, q, query, []any{&value}, func() { values = append(values, value) }, args...)
	return values, err
}

// Value runs a query and returns the single value of its first row.
func Value[T any](ctx context.Context, cn *sql.Conn, query string, args ...any) (T, error) {
	var value T
	err := cn.QueryRowContext(ctx, query, args...).Scan(&value)
	return value, err
}

// QueryStrings runs a query and returns all rows as strings, exactly as the server sent them. NULL is empty.
func QueryStrings(ctx context.Context, q Querier, query string) (all [][]string, err error) {
	rows, err := q.QueryContext(ctx, query)
	if err != nil {
		return nil, WithoutValues(err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values, into := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		row := make([]string, len(values))
		for i, v := range values {
			row[i] = v.String
		}
		all = append(all, row)
	}
	return all, WithoutValues(rows.Err())
}

// Exec runs statements in their order, up to the first that fails.
func Exec(ctx context.Context, cn *sql.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := cn.ExecContext(ctx, statement); err != nil {
			return WithoutValues(err)
		}
	}
	return nil
}
