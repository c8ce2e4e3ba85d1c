package errant

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// replaySQLMode is the sql_mode of the generated statements: backslashes escape, strict mode is off, and 0 stays 0 in an AUTO_INCREMENT
// column.
const replaySQLMode = "'NO_AUTO_VALUE_ON_ZERO'"

// sqlFileHeader returns the start of the SQL file: an explanatory comment and the session settings for a replay.
func sqlFileHeader(m Manifest) []byte {
	var b strings.Builder
	b.WriteString("-- Transactions that server " + oneLine(m.Server) + " (" + m.UUID + ") of " + oneLine(m.Product) +
		" executed and its chain did not.\n")
	b.WriteString("-- " + m.Set.String() + "\n")
	b.WriteString("-- Read before you replay: other rows may have taken their place meanwhile. Lines like this one are comments;\n")
	b.WriteString("-- where a change could not be written exactly, it is one, and the binary log has it.\n")
	b.WriteString("SET NAMES utf8mb4;\nSET time_zone = '+00:00';\nSET sql_mode = " + replaySQLMode + ";\n")
	return []byte(b.String())
}

// sqlWriter writes binary log events as SQL that a person can read and replay.
type sqlWriter struct {
	ctx    context.Context // the context of the Save call
	source Source
	out    *partWriter
	tables map[string][]Column // the columns of each table, as the server described them
}

func (r *sqlWriter) writeLine(text string) error { return r.out.write([]byte(text + "\n")) }

func (r *sqlWriter) writeComment(format string, args ...any) error {
	text := fmt.Sprintf(format, args...)
	return r.writeLine("-- " + strings.NewReplacer("\r", " ", "\n", "\n-- ").Replace(text))
}

// writeTransactionHeader writes the SQL comment that precedes a transaction. at is its commit time.
func (r *sqlWriter) writeTransactionHeader(gtid gtidset.Set, at time.Time, serverID uint32) error {
	return r.writeLine(fmt.Sprintf("\n-- transaction %s, committed %s at server id %d", gtid,
		at.UTC().Format("2006-01-02 15:04:05.000000"), serverID))
}

// suppressUse marks a query that does not depend on its database, which it may
// create or drop (LOG_EVENT_SUPPRESS_USE_F).
const suppressUse = 0x8

// writeQuery writes the statement of a query event, usually DDL, with its database and sql_mode. It omits statements with password hashes.
func (r *sqlWriter) writeQuery(header *replication.EventHeader, e *replication.QueryEvent) error {
	q := event.QueryOf(e)
	if q.Delimits() {
		return r.writeLine(strings.Replace(q.Text, "BEGIN", "START TRANSACTION", 1) + ";")
	}
	r.tables = nil // they may be others now
	head := q.Head(2)
	for _, secret := range []string{"CREATE USER", "ALTER USER", "SET PASSWORD"} {
		if sqltext.Begins(head, secret) {
			return r.writeComment("%s: left out here, for it holds a password's hash", secret)
		}
	}
	if !utf8.ValidString(q.Text) {
		return r.writeComment("a statement that is no UTF-8: %x", q.Text)
	}
	// The form that CREATE TABLE ... SELECT is logged in; its rows follow.
	query := strings.TrimSuffix(strings.TrimSpace(q.Text), " START TRANSACTION")
	var b strings.Builder
	if len(e.Schema) > 0 && header.Flags&suppressUse == 0 {
		fmt.Fprintf(&b, "USE %s;\n", sqltext.Identifier(string(e.Schema)))
	}
	mode, known := event.StatusVars(e.StatusVars).SQLMode()
	if known {
		fmt.Fprintf(&b, "SET sql_mode = %d;\n", mode)
	}
	if strings.Contains(query, ";") {
		fmt.Fprintf(&b, "DELIMITER ;;\n%s\n;;\nDELIMITER ;\n", query)
	} else if strings.Contains(query, "--") || strings.Contains(query, "#") { // a comment may take the rest of the line
		b.WriteString(query + "\n;\n")
	} else {
		b.WriteString(query + ";\n")
	}
	if known {
		b.WriteString("SET sql_mode = " + replaySQLMode + ";\n")
	}
	return r.out.write([]byte(b.String()))
}

// writeRows writes each changed row as a statement.
func (r *sqlWriter) writeRows(e *replication.RowsEvent) error {
	columns, err := r.tableColumns(e.Table)
	if err != nil {
		return err
	}
	w := rowFormatter{table: e.Table, columns: columns, name: sqltext.Identifier(string(e.Table.Schema), string(e.Table.Table))}
	w.collations = e.Table.CollationMap()
	step := imagesPerRow(e)
	for i := 0; i+step <= len(e.Rows); i += step {
		var statement string
		w.inexact = columns == nil
		switch e.Type() {
		case replication.EnumRowsEventTypeInsert:
			statement = w.insert(e.Rows[i], e.SkippedColumns[i])
		case replication.EnumRowsEventTypeUpdate:
			statement = w.update(e.Rows[i], e.SkippedColumns[i], e.Rows[i+1], e.SkippedColumns[i+1])
		case replication.EnumRowsEventTypeDelete:
			statement = w.delete(e.Rows[i], e.SkippedColumns[i])
		default:
			statement, w.inexact = "rows of an unknown kind of event in "+w.name, true
		}
		if w.inexact {
			err = r.writeComment("%s", statement)
		} else {
			err = r.writeLine(statement)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// imagesPerRow returns how many entries of e.Rows belong to one changed row: an update has the row before and after it.
func imagesPerRow(e *replication.RowsEvent) int {
	if e.Type() == replication.EnumRowsEventTypeUpdate {
		return 2
	}
	return 1
}

// tableColumns returns the columns of a row event's table, or nil if they are unknown. The event names them with binlog_row_metadata=FULL.
// Otherwise they come from the server's table, if that still has the same number of columns.
func (r *sqlWriter) tableColumns(t *replication.TableMapEvent) ([]Column, error) {
	key := sqltext.Identifier(string(t.Schema), string(t.Table))
	now, known := r.tables[key]
	if !known {
		var err error
		if now, err = r.source.Columns(r.ctx, string(t.Schema), string(t.Table)); err != nil {
			return nil, err
		}
		if r.tables == nil {
			r.tables = map[string][]Column{}
		}
		r.tables[key] = now
	}
	names := t.ColumnNameString()
	if len(names) != int(t.ColumnCount) {
		if len(now) != int(t.ColumnCount) {
			return nil, nil
		}
		return now, nil
	}
	columns := make([]Column, len(names))
	for i, name := range names {
		columns[i] = Column{Name: name, Key: slices.Contains(t.PrimaryKey, uint64(i))}
		columns[i].Generated = slices.ContainsFunc(now, func(c Column) bool { return c.Name == name && c.Generated })
	}
	return columns, nil
}

// oneLine replaces line breaks with spaces.
func oneLine(text string) string { return strings.NewReplacer("\n", " ", "\r", " ").Replace(text) }
