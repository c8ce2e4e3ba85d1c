package dump

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Ranges splits a table into at most n key ranges that can be read in parallel. It halves the range repeatedly, at two index seeks for each
// split. Each part begins and ends at an existing key, so gaps drop out and the parts soon have similar row counts, however the keys are
// distributed.
func (p *point) Ranges(ctx context.Context, t snapshot.Table, n int) ([]snapshot.Range, error) {
	if slices.Contains(rowlessEngines, t.Engine) {
		return nil, nil
	}
	whole := []snapshot.Range{{}}
	if !t.Seekable() || n < 2 || !slices.Contains(mvccEngines, t.Engine) {
		return whole, nil
	}
	p.seeking.Lock()
	defer p.seeking.Unlock()
	var ranges []snapshot.Range
	err := lockMetadata(ctx, p.seeker, t)
	if errorNumber(err) == errLockWait || !p.tables.isHeld(t.ID()) { // somebody changes it, so its rows come from the spool
		ranges, err = whole, nil
	} else if err == nil {
		ranges, err = p.splitTable(ctx, t, n)
	}
	if errorNumber(err) == errLockWait { // behind a FLUSH TABLES
		ranges, err = whole, nil
	}
	if err == nil {
		err = p.seeker.exec(ctx, releaseSQL)
	}
	return ranges, p.abortCause(err)
}

// splitTable splits a table into at most n key ranges.
func (p *point) splitTable(ctx context.Context, t snapshot.Table, n int) ([]snapshot.Range, error) {
	whole := []snapshot.Range{{}}
	seek := func(where, order string) (snapshot.RowKey, error) {
		rows, err := p.seeker.rows(ctx, selectKey(t, where, order))
		if err != nil || len(rows) == 0 {
			return nil, err
		}
		for i, value := range rows[0] { // ZEROFILL and YEAR come with zeros in front
			number, ok := new(big.Int).SetString(value, 10)
			if !ok {
				return nil, fmt.Errorf("%q is no key of %s", value, t.ID())
			}
			rows[0][i] = number.String()
		}
		return rows[0], nil
	}
	first, err := seek("", "")
	if err != nil || first == nil {
		return whole, err
	}
	last, err := seek("", " DESC")
	if err != nil || last == nil {
		return whole, err
	}
	spans, err := bisect(span{first, last}, n, func(prefix snapshot.RowKey, at string) (below, from snapshot.RowKey, err error) {
		same := ""
		for i, value := range prefix {
			same += sqltext.Identifier(t.Columns[t.Key[i]].Name) + " = " + value + " AND "
		}
		column := sqltext.Identifier(t.Columns[t.Key[len(prefix)]].Name)
		if below, err = seek(same+column+" < "+at, " DESC"); err == nil {
			from, err = seek(same+column+" >= "+at, "")
		}
		return below, from, err
	})
	if err != nil {
		return nil, fmt.Errorf("cut %s into ranges: %w", t.ID(), err)
	}
	return rangesOf(spans), nil
}

// selectKey returns the SELECT for the first key that meets where, in the given order.
func selectKey(t snapshot.Table, where, order string) string {
	if where != "" {
		where = " WHERE " + where
	}
	return "SELECT " + keyColumns(t, "") + " FROM " + t.ID().Quoted() + " FORCE INDEX (" + sqltext.Identifier(t.KeyName) + ")" +
		where + " ORDER BY " + keyColumns(t, order) + " LIMIT 1"
}

// span is a range between two existing keys, both included.
type span struct{ first, last snapshot.RowKey }

// bisect splits whole into at most n spans that together hold all of its keys. Among the keys that begin with prefix, seek returns the last
// key whose next column is below at, and the first key that is not. Both must exist.
func bisect(whole span, n int, seek func(prefix snapshot.RowKey, at string) (below, from snapshot.RowKey, err error)) ([]span, error) {
	spans := []span{whole}
	for cut := true; cut && len(spans) < n; { // each round halves all of them
		cut = false
		var next []span
		for i, s := range spans {
			prefix, at := midpoint(s)
			if at == "" || len(next)+len(spans)-i >= n {
				next = append(next, s)
				continue
			}
			below, from, err := seek(prefix, at)
			if err != nil {
				return nil, err
			}
			if below == nil || from == nil {
				return nil, fmt.Errorf("a key that was there is gone")
			}
			next, cut = append(next, span{s.first, below}, span{from, s.last}), true
		}
		spans = next
	}
	return spans, nil
}

// midpoint returns where to split a span: the leading values that its keys share, and a value of the next column above the first key and
// not above the last. at is empty for a single key.
func midpoint(s span) (prefix snapshot.RowKey, at string) {
	for i := range s.first {
		if s.first[i] == s.last[i] {
			continue
		}
		low, lowOK := new(big.Int).SetString(s.first[i], 10)
		high, highOK := new(big.Int).SetString(s.last[i], 10)
		if !lowOK || !highOK || low.Cmp(high) >= 0 {
			return nil, ""
		}
		sum := new(big.Int).Add(low, high)
		sum.Add(sum, big.NewInt(1))
		return s.first[:i], sum.Rsh(sum, 1).String()
	}
	return nil, ""
}

// rangesOf widens spans to ranges without gaps between them.
func rangesOf(spans []span) []snapshot.Range {
	ranges := make([]snapshot.Range, len(spans))
	for i := range spans[1:] {
		ranges[i].Upto, ranges[i+1].After = spans[i].last, spans[i].last
	}
	return ranges
}
