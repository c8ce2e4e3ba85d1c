package conn

import (
	"bytes"
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"strings"
)

// pipeline is a driver connection that sends several queries in one round trip and buffers their results.
type pipeline struct {
	Wire
	expected []string                 // the queries to send in the next round trip
	answers  map[string]*bufferedRows // prefetched results by query; each is returned once
}

// QueryContext returns the prefetched result of query, or else runs it. Queries that Session.Expect has queued are sent first.
func (a *pipeline) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if len(a.expected) > 0 {
		a.prefetch(ctx)
	}
	if known, ok := a.answers[query]; ok {
		delete(a.answers, query)
		return known, nil
	}
	return a.Wire.QueryContext(ctx, query, args)
}

// prefetch sends all expected queries in one round trip and buffers their results. It stops at the first error.
// QueryContext later sends the remaining queries one by one, so that each caller gets its own error.
func (a *pipeline) prefetch(ctx context.Context) {
	queries := a.expected
	a.expected, a.answers = nil, map[string]*bufferedRows{}
	rows, err := a.Wire.QueryContext(ctx, strings.Join(queries, ";"), nil)
	if err != nil {
		return
	}
	defer rows.Close()
	for _, query := range queries {
		whole, err := bufferRows(rows)
		if err != nil {
			return
		}
		a.answers[query] = whole
		if more, ok := rows.(driver.RowsNextResultSet); !ok || more.NextResultSet() != nil {
			return
		}
	}
}

// bufferedRows is a result set held in memory. It implements driver.Rows.
type bufferedRows struct {
	columns []string
	rows    [][]driver.Value
}

// bufferRows reads one result set into memory.
func bufferRows(rows driver.Rows) (*bufferedRows, error) {
	a := &bufferedRows{columns: rows.Columns()}
	for {
		values := make([]driver.Value, len(a.columns))
		if err := rows.Next(values); errors.Is(err, io.EOF) {
			return a, nil
		} else if err != nil {
			return nil, err
		}
		for i, v := range values {
			if text, ok := v.([]byte); ok {
				values[i] = bytes.Clone(text) // the driver uses its buffer again
			}
		}
		a.rows = append(a.rows, values)
	}
}

// Columns returns the column names.
func (a *bufferedRows) Columns() []string { return a.columns }

// Close does nothing, because the rows are in memory.
func (*bufferedRows) Close() error { return nil }

// Next copies the next row into the slice. It returns io.EOF after the last row.
func (a *bufferedRows) Next(into []driver.Value) error {
	if len(a.rows) == 0 {
		return io.EOF
	}
	copy(into, a.rows[0])
	a.rows = a.rows[1:]
	return nil
}

// ErrDriver means that the MySQL driver's connection lacks a method that this package needs (see Wire).
var ErrDriver = errors.New("the MySQL driver's connection lacks a method")

// Wire is the interface of the MySQL driver's connection. It includes database/sql's optional interfaces, so that a wrapper keeps them.
type Wire interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
	driver.NamedValueChecker
}
