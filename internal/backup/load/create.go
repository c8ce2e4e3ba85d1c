package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// deferKeysBytes is the table size from which secondary indexes are built after the load. For smaller tables, two more ALTER TABLEs cost
// more than they save.
const deferKeysBytes = 1 << 20

// Create creates an empty table and its database. Foreign keys are always added later, when their parents exist. Secondary indexes of a
// large table (bytes is its size) are deferred if a trial on the empty table shows that the definition comes out the same.
func (s *Server) Create(ctx context.Context, t snapshot.Table, bytes int64) error {
	return s.withSession(ctx, func(cn *sql.Conn) error {
		if err := s.createDatabase(ctx, cn, t.Database); err != nil {
			return err
		}
		if err := s.createTable(ctx, cn, t, bytes >= deferKeysBytes && t.IsInnoDB()); err != nil {
			return fmt.Errorf("CREATE TABLE: %w", err)
		}
		return exec(ctx, cn, addTableSQL, t.Database, t.Name)
	})
}

func (s *Server) createDatabase(ctx context.Context, cn *sql.Conn, name string) error {
	for _, d := range s.job.Schema.Databases {
		if d.Name == name {
			rest, _ := strings.CutPrefix(s.fitEncryption(d.Create), "CREATE DATABASE ")
			if err := exec(ctx, cn, "CREATE DATABASE IF NOT EXISTS "+rest); err != nil {
				return fmt.Errorf("database %s: %w", name, err)
			}
			return nil
		}
	}
	return fmt.Errorf("database %s is not in the schema: %w", name, snapshot.ErrDamaged)
}

// createTable creates t without its foreign keys, and with deferKeys also without the indexes that can be added later. It first drops what
// an earlier attempt has left, unless the restore is partial.
func createTable(ctx context.Context, cn *sql.Conn, t snapshot.Table, deferKeys, partial bool) error {
	if err := execf(ctx, cn, useSQL, sqltext.Identifier(t.Database)); err != nil {
		return err
	}
	if !partial { // what is there is of an earlier try
		if err := execf(ctx, cn, dropTableSQL, sqltext.Identifier(t.Name)); err != nil {
			return err
		}
	}
	d, err := sqltext.ParseDefinition(t.Create)
	if err != nil { // then the server is given all of it at once
		return exec(ctx, cn, t.Create)
	}
	whole := d.Without(sqltext.IsForeignKey)
	keys := deferrableKeys(whole, t)
	if deferKeys && len(keys) > 0 {
		waiting := map[string]bool{}
		for _, k := range keys {
			waiting[k] = true
		}
		exact, err := tryDeferredKeys(ctx, cn, t, whole, whole.Without(func(item string) bool { return waiting[item] }), keys)
		if err != nil || exact {
			return err
		}
		if err := execf(ctx, cn, dropTableSQL, sqltext.Identifier(t.Name)); err != nil {
			return err
		}
	}
	return conn.Exec(ctx, cn, createStatements(whole, t)...)
}

// tryDeferredKeys tests whether the indexes in keys can be built after the load. It creates the table from lean, the definition without
// them, adds them, and reports whether the result is exactly whole, the full definition. If so, it drops them again.
func tryDeferredKeys(ctx context.Context, cn *sql.Conn, t snapshot.Table, whole, lean sqltext.Definition, keys []string) (
	exact bool, err error) {
	if err := conn.Exec(ctx, cn, createStatements(lean, t)...); err != nil {
		return false, err
	}
	if err := addKeys(ctx, cn, t, keys); err != nil {
		return false, nil // the whole statement may still be good, or says what is not
	}
	now, err := ShowTable(ctx, cn, t.ID())
	if err != nil {
		return false, err
	}
	if now != whole.String() {
		return false, nil
	}
	drops := make([]string, len(keys))
	for i, k := range keys {
		drops[i] = "DROP KEY " + sqltext.KeyName(k)
	}
	return true, execf(ctx, cn, alterSQL, t.ID().Quoted(), strings.Join(drops, ", "))
}

// duplicateEntry is the server's error for two rows with one unique key.
const duplicateEntry = 1062

// Index builds the secondary indexes that Create left out, and records that in the saved progress.
func (s *Server) Index(ctx context.Context, t snapshot.Table) error {
	return s.withSession(ctx, func(cn *sql.Conn) error {
		if want, err := sqltext.ParseDefinition(t.Create); err == nil {
			text, err := ShowTable(ctx, cn, t.ID())
			if err != nil {
				return err
			}
			have, err := sqltext.ParseDefinition(text)
			if err != nil {
				return fmt.Errorf("%w: %s", err, text)
			}
			var keys []string
			for _, item := range have.Missing(want) {
				if sqltext.KeyName(item) != "" {
					keys = append(keys, item)
				}
			}
			if err := addKeys(ctx, cn, t, keys); conn.ErrorNumber(err) == duplicateEntry { // one of the rows was deleted without the binary log
				return fmt.Errorf("%w: %w", err, snapshot.ErrDamaged)
			} else if err != nil {
				return err
			}
		}
		return exec(ctx, cn, indexedSQL, t.Database, t.Name)
	})
}

// noRoomToSort has the errors of an index that outgrows the server's tmpdir: the table is full, and a temporary file's write has failed.
var noRoomToSort = []uint16{1114, 1878}

// sortElsewhereSQL names a directory that is seldom small, and that AppArmor and SELinux allow.
const sortElsewhereSQL = "SET SESSION innodb_tmpdir = '/var/tmp'"

// addKeys adds items, which are index or constraint lines of SHOW CREATE TABLE, in one ALTER TABLE. Each FULLTEXT index gets its own,
// because InnoDB cannot add two in place.
func addKeys(ctx context.Context, cn *sql.Conn, t snapshot.Table, items []string) error {
	if err := execf(ctx, cn, useSQL, sqltext.Identifier(t.Database)); err != nil {
		return err
	}
	var together []string
	var changes []string
	for _, item := range items {
		if sqltext.IsFulltext(item) {
			changes = append(changes, "ADD "+item)
		} else {
			together = append(together, "ADD "+item)
		}
	}
	if len(together) > 0 {
		changes = append([]string{strings.Join(together, ", ")}, changes...)
	}
	for _, change := range changes {
		err := execf(ctx, cn, alterSQL, t.ID().Quoted(), change)
		if slices.Contains(noRoomToSort, conn.ErrorNumber(err)) && exec(ctx, cn, sortElsewhereSQL) == nil {
			err = execf(ctx, cn, alterSQL, t.ID().Quoted(), change)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", change, err)
		}
	}
	return nil
}

// finishTable adds a table's missing foreign keys and sets its AUTO_INCREMENT. It adds a note if the definition differs from the source's.
func (s *Server) finishTable(ctx context.Context, cn *sql.Conn, t snapshot.Table) error {
	text, err := ShowTable(ctx, cn, t.ID())
	if err != nil || text == t.Create {
		return err
	}
	want, wantErr := sqltext.ParseDefinition(t.Create)
	have, haveErr := sqltext.ParseDefinition(text)
	if wantErr == nil && haveErr == nil {
		missing := slices.DeleteFunc(have.Missing(want), func(item string) bool { return !sqltext.IsForeignKey(item) })
		refused, err := s.addForeignKeys(ctx, cn, t, missing)
		if err != nil {
			return err
		}
		t.Create = want.Without(func(item string) bool { return slices.Contains(refused, item) }).String()
	}
	if isMerge(t) { // if that is refused, the note below says what differs
		if err := conn.Exec(ctx, cn, dropDefaults(want, t.ID().Quoted())...); err != nil && conn.ErrorNumber(err) == 0 {
			return err
		}
	}
	if t.AutoIncrement > 1 {
		if err := execf(ctx, cn, alterSQL, t.ID().Quoted(), fmt.Sprintf(counterClause, t.AutoIncrement)); err != nil {
			return err
		}
	}
	if text, err = ShowTable(ctx, cn, t.ID()); err != nil {
		return err
	}
	switch {
	case sqltext.Equal(text, t.Create), s.fitEncryption(t.Create) != t.Create: // checkKeyring has said how that differs
	case sqltext.Equal(text, withoutLocation(t).Create):
		s.addNote(snapshot.Note{Of: "table " + t.ID().String(),
			Text: fmt.Sprintf("table %s is in the server's usual place: that of the source cannot be here", t.ID()), SQL: t.Create})
	default:
		now, was := strings.Split(text, "\n"), strings.Split(t.Create, "\n")
		only := func(lines, other []string) []string {
			return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(other, line) })
		}
		s.addNote(snapshot.Note{Differs: true, Text: fmt.Sprintf("table %s is now %q, was %q", t.ID(), only(now, was), only(was, now))})
	}
	return nil
}

// ShowTable returns what SHOW CREATE TABLE prints.
func ShowTable(ctx context.Context, cn *sql.Conn, id snapshot.TableID) (text string, err error) {
	var name string
	err = cn.QueryRowContext(ctx, fmt.Sprintf(showCreateSQL, id.Quoted())).Scan(&name, &text)
	return text, err
}
