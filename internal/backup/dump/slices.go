package dump

import (
	"context"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

var (
	stringTypePattern = regexp.MustCompile(`^(var)?(char|binary)\(`)
	digitsPattern     = regexp.MustCompile(`^[0-9a-z]*`)
)

// Slices is Ranges, and also splits a table whose key begins with a string, such as a UUID. It takes the leading digits and letters for a
// number. In a collation that sorts those otherwise, the ranges may overlap.
func (p *point) Slices(ctx context.Context, t snapshot.Table, n int) ([]snapshot.Range, error) {
	if n < 2 || len(t.Key) == 0 || !stringTypePattern.MatchString(t.Columns[t.Key[0]].Type) || !slices.Contains(mvccEngines, t.Engine) {
		return p.Ranges(ctx, t, n)
	}
	const digits = 24
	first := t.Columns[t.Key[0]]
	column := sqltext.Identifier(first.Name)
	base, value, quoted := 16, "HEX("+column+")", "X'%0*s'"
	if first.Charset != "" {
		base, value, quoted = 36, "CONVERT("+column+" USING ascii)", "'%0*s'"
	}
	literal := func(number string) string {
		n, _ := new(big.Int).SetString(number, 10)
		return fmt.Sprintf(quoted, digits, n.Text(base))
	}
	var failure error
	seek := func(where, order string) snapshot.RowKey {
		rows, err := p.seeker.rows(ctx, "SELECT "+value+" FROM "+t.ID().Quoted()+" FORCE INDEX ("+sqltext.Identifier(t.KeyName)+") WHERE "+
			where+" ORDER BY "+keyColumns(t, order)+" LIMIT 1")
		if failure = err; len(rows) == 0 {
			return nil
		}
		n, _ := new(big.Int).SetString((digitsPattern.FindString(strings.ToLower(rows[0][0])) + strings.Repeat("0", digits))[:digits], base)
		return snapshot.RowKey{n.String()}
	}
	p.seeking.Lock()
	defer p.seeking.Unlock()
	ranges := []snapshot.Range{{}}
	if whole := (span{seek("TRUE", ""), seek("TRUE", " DESC")}); whole.first != nil && whole.last != nil {
		spans, err := bisect(whole, n, func(_ snapshot.RowKey, at string) (below, from snapshot.RowKey, _ error) {
			return seek(column+" < "+literal(at), " DESC"), seek(column+" >= "+literal(at), ""), failure
		})
		if err == nil { // otherwise the table is read whole, and that reports what is wrong
			for i := range spans {
				spans[i].last = snapshot.RowKey{literal(spans[i].last[0])}
			}
			ranges = rangesOf(slices.CompactFunc(spans, func(a, b span) bool { return a.last[0] == b.last[0] }))
		}
	}
	return ranges, p.abortCause(p.seeker.exec(ctx, releaseSQL))
}
