package load

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// batchBytes and batchRows limit a batch: the rows of one transaction on a server in use. Other commits wait while it is written
// to the binary log and acknowledged, so it is small.
const (
	batchBytes = 256 << 10
	batchRows  = 2000
)

// inBatches passes rows to use, one batch at a time. A batch can be read more than once.
func inBatches(rows restore.Rows, use func(portion restore.Rows) error) error {
	var held []byte
	count := 0
	flush := func() error {
		if count == 0 {
			return nil
		}
		err := use(func(yield func(row []byte) error) error { return snapshot.EachRow(held, yield) })
		held, count = held[:0], 0
		return err
	}
	err := rows(func(row []byte) error {
		if count == batchRows || len(held)+len(row) > batchBytes {
			if err := flush(); err != nil {
				return err
			}
		}
		held, count = snapshot.AppendRow(held, row), count+1
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// Insert inserts rows in small transactions. replace is "" or "REPLACE ".
func (p *Partial) Insert(ctx context.Context, cn *sql.Conn, replace string, t snapshot.Table, rows restore.Rows) error {
	return p.server.inSourceZone(ctx, cn, t, func() error {
		return inBatches(rows, func(portion restore.Rows) error {
			return p.server.loadRows(ctx, cn, replace, t.ID().Quoted(), t, portion)
		})
	})
}

// Delete deletes the rows that have these keys. It loads the keys into a temporary table, and joins with that table.
func (p *Partial) Delete(ctx context.Context, cn *sql.Conn, t snapshot.Table, deletes restore.Rows) error {
	doomed := sqltext.Identifier(t.Database, "failoverd_doomed_keys")
	join := keyJoinOf(t, doomed)
	if err := execf(ctx, cn, useSQL, sqltext.Identifier(t.Database)); err != nil { // aliases want one
		return err
	}
	if err := exec(ctx, cn, join.create); err != nil {
		return err
	}
	err := inBatches(deletes, func(portion restore.Rows) error {
		if err := p.server.loadRows(ctx, cn, "", doomed, join.keys, portion); err != nil {
			return err
		}
		return conn.Exec(ctx, cn, join.delete, fmt.Sprintf(deleteAllSQL, doomed))
	})
	if err != nil {
		return err
	}
	return execf(ctx, cn, dropKeysSQL, doomed)
}

// insertLines loads the rows of f with one INSERT, or REPLACE if replace is not empty. It has the effect of LOAD DATA with this field list
// and SET clause; given is the number of rows sent. LOAD DATA LOCAL needs local_infile, which a restore must not change on a server in use.
func insertLines(ctx context.Context, cn *sql.Conn, replace, table, fields, set string, f *rowFeed) (
	result sql.Result, given int64, err error) {
	verb := "INSERT"
	if replace != "" {
		verb = "REPLACE"
	}
	columns, values := insertTemplate(fields, set)
	statement := fmt.Appendf(nil, insertSQL, verb, table, strings.Join(columns, ", "))
	var line []byte
	var large [][]byte
	err = f.rows(func(row []byte) (err error) {
		if line, err = f.text.appendRow(line[:0], row); err != nil {
			return err
		}
		if given++; given > 1 {
			statement = append(statement, ',')
		}
		texts := bytes.Split(line[:len(line)-1], []byte{'\t'})
		for _, v := range values {
			statement = append(statement, v.before...)
			switch {
			case v.field < 0:
			case len(line) > batchBytes && len(texts[v.field]) > maxLiteralBytes:
				statement, large = append(statement, parameterSQL...), append(large, unescapeField(texts[v.field]))
			default:
				statement = appendLiteral(statement, texts[v.field])
			}
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	if given == 0 {
		statement = []byte("DO 0")
	}
	if len(large) > 0 {
		result, err = execWithValues(ctx, cn, string(statement), large)
	} else {
		result, err = cn.ExecContext(ctx, string(statement))
	}
	return result, given, conn.WithoutValues(err)
}

// maxLiteralBytes is the longest field of a large row that is sent as a literal. Longer ones are sent as parameters.
const maxLiteralBytes = 256

// execWithValues runs a prepared statement. The driver sends large values unencoded in their own packets, so max_allowed_packet limits each
// value, not their sum or their hexadecimal form.
func execWithValues(ctx context.Context, cn *sql.Conn, statement string, values [][]byte) (sql.Result, error) {
	limit, err := conn.Value[int](ctx, cn, packetLimitSQL)
	if err != nil {
		return nil, err
	}
	args := make([]any, len(values))
	for i, value := range values {
		if args[i] = value; len(value) > limit {
			return nil, fmt.Errorf("a value has %d bytes and max_allowed_packet is %d: run SET GLOBAL max_allowed_packet = %d there",
				len(value), limit, (len(value)>>20+1)<<20)
		}
	}
	prepared, err := cn.PrepareContext(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer prepared.Close()
	return prepared.ExecContext(ctx, args...)
}

// valuePart is a piece of the template for a row of VALUES: fixed text, then the field with that index unless it is negative.
type valuePart struct {
	before string
	field  int
}

// insertTemplate turns the field list and the SET clause of LOAD DATA into the columns of an INSERT and the pattern of its rows.
func insertTemplate(fields, set string) (columns []string, parts []valuePart) {
	variables := map[string]int{}
	var values []string
	for i, field := range sqltext.SplitList(fields) {
		if !strings.HasPrefix(field, "@") {
			columns, field = append(columns, field), fmt.Sprintf("@%d", i)
			values = append(values, field)
		}
		variables[field] = i
	}
	for _, assignment := range sqltext.SplitList(strings.TrimPrefix(set, " SET ")) {
		if assignment == "" {
			continue
		}
		end := len(sqltext.FirstToken(assignment))
		columns, values = append(columns, assignment[:end]), append(values, strings.TrimPrefix(assignment[end:], " = "))
	}
	rest := "(" + strings.Join(values, ",") + ")"
	for at := sqltext.IndexUnquoted(rest, "@"); at >= 0; at = sqltext.IndexUnquoted(rest, "@") {
		end := at + 1 + len(sqltext.FirstToken(rest[at+1:]))
		parts, rest = append(parts, valuePart{rest[:at], variables[rest[at:end]]}), rest[end:]
	}
	return columns, append(parts, valuePart{rest, -1})
}

// fieldUnescaper decodes the backslash escapes of a LOAD DATA field.
var fieldUnescaper = strings.NewReplacer(`\\`, `\`, `\t`, "\t", `\n`, "\n", `\0`, "\x00")

func unescapeField(field []byte) []byte { return []byte(fieldUnescaper.Replace(string(field))) }

// appendLiteral appends a LOAD DATA field as a binary string literal, which has the same escapes and is converted in the same way. Bytes
// that are not UTF-8 are written in hexadecimal, because the server warns of them in a statement.
func appendLiteral(dst, field []byte) []byte {
	switch {
	case string(field) == `\N`:
		return append(dst, "NULL"...)
	case !utf8.Valid(field):
		dst = hex.AppendEncode(append(dst, "_binary X'"...), unescapeField(field))
	default:
		dst = append(append(dst, "_binary'"...), bytes.ReplaceAll(field, []byte("'"), []byte("''"))...)
	}
	return append(dst, '\'')
}
