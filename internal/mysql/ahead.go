package mysql

import (
	"bytes"
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"strings"
)

// ahead is a session that can send several queries in one round trip, before their answers are asked for.
type ahead struct {
	wire
	expected []string
	answers  map[string]*answer // by query; each is given once
}

// expect names queries that follow. They are all sent with the next one, so they must change nothing and hold no text of a
// user's. The session must allow several statements.
func (a *ahead) expect(queries ...string) { a.expected = queries }

// QueryContext implements driver.QueryerContext.
func (a *ahead) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if len(a.expected) > 0 {
		a.fetch(ctx)
	}
	if known, ok := a.answers[query]; ok {
		delete(a.answers, query)
		return known, nil
	}
	return a.wire.QueryContext(ctx, query, args)
}

// fetch keeps the answers up to the first error. The query that failed, and those after it, are then sent one by one, and
// each caller gets its own error.
func (a *ahead) fetch(ctx context.Context) {
	queries := a.expected
	a.expected, a.answers = nil, map[string]*answer{}
	rows, err := a.wire.QueryContext(ctx, strings.Join(queries, ";"), nil)
	if err != nil {
		return
	}
	defer rows.Close()
	for _, query := range queries {
		whole, err := answerOf(rows)
		if err != nil {
			return
		}
		a.answers[query] = whole
		if more, ok := rows.(driver.RowsNextResultSet); !ok || more.NextResultSet() != nil {
			return
		}
	}
}

// answer is a result in memory. It implements driver.Rows.
type answer struct {
	columns []string
	rows    [][]driver.Value
}

func answerOf(rows driver.Rows) (*answer, error) {
	a := &answer{columns: rows.Columns()}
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

// Columns implements driver.Rows.
func (a *answer) Columns() []string { return a.columns }

// Close implements driver.Rows.
func (*answer) Close() error { return nil }

// Next implements driver.Rows.
func (a *answer) Next(into []driver.Value) error {
	if len(a.rows) == 0 {
		return io.EOF
	}
	copy(into, a.rows[0])
	a.rows = a.rows[1:]
	return nil
}
