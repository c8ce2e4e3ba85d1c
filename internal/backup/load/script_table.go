package load

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

const (
	// insertBytes is the size at which an INSERT ends and the next begins.
	insertBytes = 1 << 20
	// maxStatementBytes is the most that max_allowed_packet can be.
	maxStatementBytes = 1 << 30
)

// writeTable writes a table's definition and rows. The changed rows of incremental snapshots follow as DELETE and REPLACE.
func (w *scriptWriter) writeTable(t snapshot.Table, rows restore.TableRows) error {
	w.comment(fmt.Sprintf("Table %q", t.ID()))
	w.statement(fmt.Sprintf(useSQL, sqltext.Identifier(t.Database)))
	create := []string{t.Create}
	if d, err := sqltext.ParseDefinition(t.Create); err == nil {
		// Under innodb_file_per_table = 0 MySQL prints the system tablespace for partitions, and refuses it for them.
		partitioned := sqltext.IndexUnquoted(d.Tail, " PARTITION BY ") >= 0
		d.Tail = sqltext.WithoutFunc(sqltext.Without(d.Tail, sqltext.Directory), sqltext.Tablespace,
			func(name string) bool { return partitioned && name == "`innodb_system`" || !w.writeTablespace(name) })
		create = createStatements(d.Without(func(item string) bool { return w.isHalfConverted(t, item) }), t)
	}
	for _, statement := range create {
		w.statement(statement)
	}
	if t.HasStoredColumns() {
		w.statement("SET time_zone = " + w.sourceZone())
	}
	if err := w.writeRows("INSERT", t.ID().Quoted(), t, rows.Base); err != nil {
		return err
	}
	if len(rows.Deltas) > 0 {
		if err := w.writeDeltas(t, rows); err != nil {
			return err
		}
	}
	if t.HasStoredColumns() {
		w.statement(fmt.Sprintf(setZoneSQL, "+00:00"))
	}
	if t.AutoIncrement > 1 {
		w.statement(fmt.Sprintf(alterSQL, t.ID().Quoted(), fmt.Sprintf(counterClause, t.AutoIncrement)))
	}
	return nil
}

// writeTablespace writes CREATE TABLESPACE for a general tablespace, and reports whether a table can stay in it. name is quoted. A partial
// restore uses the default location, because its server may or may not have the tablespace.
func (w *scriptWriter) writeTablespace(name string) bool {
	switch {
	case !keepsTablespace(name, w.job.Partial):
		return false
	case !builtInTablespace(name) && !slices.Contains(w.tablespaces, name):
		w.tablespaces = append(w.tablespaces, name)
		w.statement(fmt.Sprintf(tablespaceSQL, name, sqltext.Unquote(name)))
	}
	return true
}

// isHalfConverted reports whether a line of table t is a foreign key that MySQL may refuse, and that writeHalfConverted tries to add.
func (w *scriptWriter) isHalfConverted(t snapshot.Table, item string) bool {
	return slices.ContainsFunc(w.halfConverted, func(k halfConverted) bool { return k.child.ID() == t.ID() && k.item() == item })
}

// writeHalfConverted adds the keys that writeTable has left out. One that is refused gets a note.
func (w *scriptWriter) writeHalfConverted() {
	for _, k := range w.halfConverted {
		w.statement(fmt.Sprintf(useSQL, sqltext.Identifier(k.child.Database)))
		add := fmt.Sprintf(alterSQL, k.child.ID().Quoted(), "ADD "+k.item())
		w.attempt("foreign key "+k.key.Name+" of "+k.child.ID().String()+", whose cascades the binary log then lacks,", add)
	}
}

// keepsTablespace reports whether an exported table can stay in this tablespace.
func keepsTablespace(name string, partial bool) bool {
	return builtInTablespace(name) || !partial && fileName.MatchString(name)
}

func builtInTablespace(name string) bool { return strings.HasPrefix(name, "`innodb_") }

// sourceZone returns an SQL expression for the source's time zone, which gives UTC on a server that does not know that zone.
func (w *scriptWriter) sourceZone() string {
	switch settings := w.job.Schema.Settings; settings["time_zone"] {
	case "":
		return "'+00:00'"
	case "SYSTEM":
		return fmt.Sprintf("IF(@@system_time_zone = %s, 'SYSTEM', '+00:00')", sqltext.OneLineString(settings["system_time_zone"]))
	default:
		return fmt.Sprintf("IF(CONVERT_TZ('2000-01-01', '+00:00', %[1]s) IS NULL, '+00:00', %[1]s)", sqltext.OneLineString(settings["time_zone"]))
	}
}

// writeDeltas writes a table's incremental changes. It deletes rows through a temporary table of keys.
func (w *scriptWriter) writeDeltas(t snapshot.Table, rows restore.TableRows) error {
	if len(t.Key) == 0 {
		return fmt.Errorf("changed rows of a table without a key: %w", snapshot.ErrDamaged)
	}
	const doomed = scriptDatabase + ".doomed_keys"
	join := keyJoinOf(t, doomed)
	for _, d := range rows.Deltas {
		w.statement(join.create)
		if err := w.writeRows("INSERT", doomed, join.keys, d.Deletes); err != nil {
			return err
		}
		w.statement(join.delete)
		w.statement(fmt.Sprintf(dropKeysSQL, doomed))
		if err := w.writeRows("REPLACE", t.ID().Quoted(), t, d.Upserts); err != nil {
			return err
		}
	}
	w.expect(fmt.Sprintf("("+countSQL+") = %d", t.ID().Quoted(), rows.Count()),
		fmt.Sprintf("table %s does not have %d rows", t.ID(), rows.Count()))
	return nil
}

// writeRows writes rows, one a line, in statements of about insertBytes. verb is INSERT or REPLACE, and table is the quoted name.
func (w *scriptWriter) writeRows(verb, table string, t snapshot.Table, rows restore.Rows) error {
	names := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = sqltext.Identifier(c.Name)
	}
	head := fmt.Sprintf("%s INTO %s (%s) VALUES\n", verb, table, strings.Join(names, ", "))
	x := newRowEncoder(t)
	var line []byte
	size := 0 // of the open statement
	err := rows(func(row []byte) (err error) {
		if line, err = x.appendValues(line[:0], row); err != nil {
			return err
		}
		if len(head)+len(line) >= maxStatementBytes {
			return fmt.Errorf("a row takes %d bytes as SQL, and no server takes such a statement", len(line))
		}
		switch {
		case size == 0:
			w.WriteString(head)
		case size+len(line) > insertBytes:
			w.WriteString(";\n" + head)
			size = 0
		default:
			w.WriteString(",\n")
		}
		size += len(line)
		_, err = w.Write(line)
		return err
	})
	if size > 0 {
		w.statement("")
	}
	return err
}

// appendValues appends a row as a parenthesized list of SQL literals.
func (x *rowEncoder) appendValues(dst, row []byte) (_ []byte, err error) {
	if x.fields, err = snapshot.SplitRow(row, x.wires, x.fields); err != nil {
		return dst, err
	}
	dst = append(dst, '(')
	for i, field := range x.fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = x.appendLiteral(dst, x.columns[i], field); err != nil {
			return dst, fmt.Errorf("column %s: %w", x.columns[i].Name, err)
		}
	}
	return append(dst, ')'), nil
}

// appendLiteral appends a value as an SQL literal. A string that may not be valid utf8mb4 text is written in hexadecimal, which the server
// does not convert.
func (x *rowEncoder) appendLiteral(dst []byte, c snapshot.Column, v []byte) (_ []byte, err error) {
	switch {
	case v == nil:
		return append(dst, "NULL"...), nil
	case c.Kind == "json":
		document, err := jsonExpression(c, v)
		return append(dst, document...), err
	case c.Wire.IsString() && isText(c, v):
		return append(dst, sqltext.OneLineString(string(v))...), nil
	case c.Wire.IsString():
		return append(hex.AppendEncode(append(dst, "X'"...), v), '\''), nil
	case c.Wire.Integer() && c.Wire != snapshot.WireYear, c.Wire == snapshot.WireFloat, c.Wire == snapshot.WireDouble:
		return appendField(dst, c, v)
	}
	dst, err = appendField(append(dst, '\''), c, v)
	if x.zoned && c.Wire == snapshot.WireTimestamp && len(v) > 0 {
		dst = append(dst, "+00:00"...)
	}
	return append(dst, '\''), err
}

// isText says whether a value means the same when it is read as utf8mb4.
func isText(c snapshot.Column, v []byte) bool {
	switch c.Charset {
	case "utf8mb4", "utf8mb3", "utf8":
		return utf8.Valid(v)
	case "latin1", "ascii":
		return !slices.ContainsFunc(v, func(b byte) bool { return b >= utf8.RuneSelf })
	}
	return strings.HasPrefix(c.Type, "decimal")
}

// Literal returns a field of a canonical row as SQL, for a session in UTC.
func Literal(c snapshot.Column, field []byte) (string, error) {
	literal, err := new(rowEncoder).appendLiteral(nil, c, field)
	return string(literal), err
}
