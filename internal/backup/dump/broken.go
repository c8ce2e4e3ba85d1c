package dump

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// brokenTableErrors are the server's errors for a table without readable rows: discarded or
// missing tablespace, crashed table, corrupt index.
var brokenTableErrors = []uint16{1814, 1812, 1194, 1195, 1034, 1712, 126, 127, 144, 145}

// findBroken records those of the tables that cannot be read. One broken table must not stop the backup.
func (p *point) findBroken(ctx context.Context, s *session, tables []snapshot.Table) error {
	if err := probeTables(ctx, s, tables); err == nil {
		return nil
	} else if errorNumber(err) == errLockWait {
		return wrapLockError("read the tables", err)
	}
	for _, t := range tables {
		if err := probeTables(ctx, s, []snapshot.Table{t}); slices.Contains(brokenTableErrors, errorNumber(err)) {
			p.broken[t.ID()] = err
		} else if err != nil {
			return wrapLockError("read "+t.ID().String(), err)
		}
	}
	return nil
}

func (p *point) isBroken(t snapshot.Table) bool { return p.broken[t.ID()] != nil }

// noteBroken returns err, the failure to read t. If the table is damaged past its first row, that is remembered for the next try.
func (s *Server) noteBroken(t snapshot.Table, err error) error {
	if !slices.Contains(brokenTableErrors, errorNumber(err)) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.broken[t.ID()] = err
	return fmt.Errorf("%w: %w", snapshot.ErrBrokenTable, err)
}

func (s *Server) brokenTables() map[snapshot.TableID]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.broken)
}

// probeTables reads a row of each table.
func probeTables(ctx context.Context, s *session, tables []snapshot.Table) error {
	var parts []string
	for _, t := range tables {
		if !slices.Contains(rowlessEngines, t.Engine) {
			parts = append(parts, "(SELECT 1 FROM "+t.ID().Quoted()+" LIMIT 1)")
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return s.exec(ctx, strings.Join(parts, " UNION ALL "))
}
