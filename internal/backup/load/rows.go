package load

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	driver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// Load inserts rows with LOAD DATA, and records piece, the name of this batch of rows, as loaded in the same transaction.
func (s *Server) Load(ctx context.Context, t snapshot.Table, piece string, rows restore.Rows) error {
	return s.withSession(ctx, func(cn *sql.Conn) error {
		return s.inSourceZone(ctx, cn, t, func() error {
			return s.commitPiece(ctx, cn, t, piece, func() error {
				return s.loadRows(ctx, cn, "", t.ID().Quoted(), t, rows)
			})
		})
	})
}

// Apply deletes the rows whose keys are in deletes, inserts or replaces upserts, and records piece, the name of this batch, as loaded. The
// keys go into a temporary table with the same column types, so that the join compares them exactly.
func (s *Server) Apply(ctx context.Context, t snapshot.Table, piece string, deletes, upserts restore.Rows) error {
	if len(t.Key) == 0 {
		return fmt.Errorf("changed rows of a table without a key: %w", snapshot.ErrDamaged)
	}
	return s.withSession(ctx, func(cn *sql.Conn) error {
		join := keyJoinOf(t, keysTable)
		if deletes != nil {
			if err := execf(ctx, cn, useSQL, sqltext.Identifier(t.Database)); err != nil { // aliases want one
				return err
			}
			if err := execf(ctx, cn, dropKeysSQL, keysTable); err != nil {
				return err
			}
			if err := exec(ctx, cn, join.create); err != nil {
				return err
			}
		}
		err := s.inSourceZone(ctx, cn, t, func() error {
			return s.commitPiece(ctx, cn, t, piece, func() error {
				if deletes != nil {
					if err := s.loadRows(ctx, cn, "", keysTable, join.keys, deletes); err != nil {
						return err
					}
					if err := exec(ctx, cn, join.delete); err != nil {
						return err
					}
				}
				if upserts == nil {
					return nil
				}
				return s.loadRows(ctx, cn, "REPLACE ", t.ID().Quoted(), t, upserts)
			})
		})
		if err != nil || deletes == nil {
			return err
		}
		return execf(ctx, cn, dropKeysSQL, keysTable)
	})
}

// commitPiece runs do and records the piece as loaded, in one transaction.
func (s *Server) commitPiece(ctx context.Context, cn *sql.Conn, t snapshot.Table, piece string, do func() error) error {
	if err := exec(ctx, cn, "START TRANSACTION"); err != nil {
		return err
	}
	err := do()
	if err == nil {
		err = exec(ctx, cn, addPieceSQL, t.Database, t.Name, piece)
	}
	if err == nil {
		err = exec(ctx, cn, "COMMIT")
	}
	if err != nil {
		// The session is given up anyway; this frees the locks at once.
		_ = exec(context.WithoutCancel(ctx), cn, "ROLLBACK")
		return fmt.Errorf("%s: %w", piece, err)
	}
	return nil
}

// Count returns the number of rows in a table.
func (s *Server) Count(ctx context.Context, id snapshot.TableID) (rows int64, err error) {
	err = s.withSession(ctx, func(cn *sql.Conn) error {
		rows, err = conn.Value[int64](ctx, cn, fmt.Sprintf(countSQL, id.Quoted()))
		return err
	})
	return rows, err
}

// readerCount numbers the LOAD DATA readers, so that each has a unique name in the driver.
var readerCount atomic.Int64

// loadRows loads rows into table, a quoted name; replace is "" or "REPLACE ". Rows whose JSON values need casts are held in memory, one
// batch at most, and loaded afterwards with one statement for each combination of casts.
func (s *Server) loadRows(ctx context.Context, cn *sql.Conn, replace, table string, t snapshot.Table, rows restore.Rows) error {
	hasJSON := false
	for _, c := range t.Columns {
		hasJSON = hasJSON || c.Kind == "json"
	}
	if !hasJSON {
		return s.loadRowGroup(ctx, cn, replace, table, t, castPlan{}, rows)
	}
	var names []string
	held := map[string][][]byte{}
	kinds := map[string]castPlan{}
	x := newRowEncoder(t)
	x.misreads = s.misreads
	err := s.loadRowGroup(ctx, cn, replace, table, t, castPlan{}, func(yield func(row []byte) error) error {
		return rows(func(row []byte) error {
			odds, err := x.typedValuesOf(row)
			if err != nil {
				return err
			}
			if len(odds) == 0 {
				return yield(row)
			}
			kind := castPlanOf(odds)
			name := fmt.Sprint(kind)
			if _, known := kinds[name]; !known {
				kinds[name] = kind
				names = append(names, name)
			}
			held[name] = append(held[name], bytes.Clone(row))
			return nil
		})
	})
	for _, name := range names {
		if err != nil {
			return err
		}
		err = s.loadRowGroup(ctx, cn, replace, table, t, kinds[name], func(yield func(row []byte) error) error {
			for _, row := range held[name] {
				if err := yield(row); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return err
}

// loadRowGroup loads rows that need the same JSON casts, odds. replace is "" or "REPLACE ". It fails unless the server stored each row
// unchanged, because LOAD DATA LOCAL only warns when it skips or changes one.
func (s *Server) loadRowGroup(ctx context.Context, cn *sql.Conn, replace, table string, t snapshot.Table, odds castPlan,
	rows restore.Rows) error {
	f := newRowFeed(t, rows)
	f.text.withCastFields, f.text.misreads = odds.numbers > 0, s.misreads
	fields, set := fieldList(t, odds)
	put := loadLines
	if s.job.Partial {
		put = insertLines
	}
	result, given, err := put(ctx, cn, replace, table, fields, set, f)
	if err != nil {
		return fmt.Errorf("LOAD DATA: %w", err)
	}
	warnings, err := readWarnings(ctx, cn)
	if err != nil {
		return err
	}
	if w := firstLossWarning(t, warnings); w != "" {
		return fmt.Errorf("the server would not keep a value: %s", w)
	}
	taken, err := result.RowsAffected()
	if err != nil {
		return err
	}
	if taken != given && replace == "" {
		return fmt.Errorf("the server took %d of %d rows: %s", taken, given, strings.Join(warningTexts(warnings), "; "))
	}
	return nil
}

// loadLines sends the text of f with LOAD DATA, and returns the server's result and the number of rows sent. replace is "" or "REPLACE ";
// fields and set are the statement's field list and SET clause.
func loadLines(ctx context.Context, cn *sql.Conn, replace, table, fields, set string, f *rowFeed) (sql.Result, int64, error) {
	name := fmt.Sprintf("failoverd-%d", readerCount.Add(1))
	driver.RegisterReaderHandler(name, f.reader)
	defer driver.DeregisterReaderHandler(name)
	result, err := cn.ExecContext(ctx, fmt.Sprintf(loadSQL, name, replace, table, fields, set))
	return result, f.stop(), conn.WithoutValues(err)
}

// fieldList returns the column list and SET clause of LOAD DATA. SET converts ENUM and SET numbers, which could be mistaken for member
// names, and JSON, which must not be binary. odds are the casts of JSON values whose type is lost in text.
func fieldList(t snapshot.Table, odds castPlan) (fields, set string) {
	if len(t.Columns) == 0 {
		return "@nothing", ""
	}
	var names, sets []string
	for i, c := range t.Columns {
		name := sqltext.Identifier(c.Name)
		variable := fmt.Sprintf("@v%d", i)
		switch c.Kind {
		case "enum", "set":
			sets = append(sets, name+" = CAST("+variable+" AS UNSIGNED)")
		case "json":
			value := "CONVERT(" + variable + " USING utf8mb4)"
			if odds.sets[i] != "" {
				value = "JSON_REPLACE(" + value + odds.sets[i] + ")"
			}
			sets = append(sets, name+" = "+value)
		default:
			variable = name
		}
		names = append(names, variable)
	}
	for n := range odds.numbers {
		names = append(names, fmt.Sprintf("@odd%d", n))
	}
	if len(sets) > 0 {
		set = " SET " + strings.Join(sets, ", ")
	}
	return strings.Join(names, ", "), set
}

// warning is a row of SHOW WARNINGS.
type warning struct {
	number int
	text   string
}

func readWarnings(ctx context.Context, cn *sql.Conn) (all []warning, err error) {
	var level string
	var w warning
	err = conn.EachRow(ctx, cn, warningsSQL, []any{&level, &w.number, &w.text}, func() { all = append(all, w) })
	return all, err
}

// warningTexts returns the first three warnings, without row values.
func warningTexts(all []warning) (texts []string) {
	for _, w := range all[:min(len(all), 3)] {
		texts = append(texts, sqltext.ErrorWithoutValues(w.number, w.text))
	}
	return texts
}

// The warnings that LOAD DATA gives to values that it keeps as they are.
const (
	warnTruncated = 1265 // number 0 of an ENUM stands for an invalid value
	warnRange     = 1264 // FLOAT(M,D), whose greatest float is above its greatest decimal
)

// warnedColumn finds the column in the server's message, which ends with "at row N".
var warnedColumn = regexp.MustCompile(`(?s)column '(.*)' at row \d+$`)

// rowWarnings are the codes of the warnings that a row was skipped or truncated, which name no column: a forbidden NULL, a duplicate key,
// too few or too many fields, a missing parent, no partition, a failed check.
var rowWarnings = []int{1048, 1062, 1261, 1262, 1452, 1526, 3819}

// firstLossWarning returns the first warning that means a value was changed, or "". It ignores warnings of expressions, such as CAST('12b'
// AS UNSIGNED): they change no value, and occurred at the source too.
func firstLossWarning(t snapshot.Table, warnings []warning) string {
	kinds, expressions := map[string]snapshot.Column{}, len(warnings) > 0 && t.HasExpressions()
	for _, c := range t.Columns {
		kinds[c.Name] = c
	}
	for _, w := range warnings {
		name := ""
		if m := warnedColumn.FindStringSubmatch(w.text); m != nil {
			name = m[1]
		}
		c, given := kinds[name]
		switch {
		case !given && expressions && !slices.Contains(rowWarnings, w.number):
		case w.number == warnTruncated && c.Kind == "enum":
		case w.number == warnRange && (c.Wire == snapshot.WireFloat || c.Wire == snapshot.WireDouble):
		default:
			return sqltext.ErrorWithoutValues(w.number, w.text)
		}
	}
	return ""
}
