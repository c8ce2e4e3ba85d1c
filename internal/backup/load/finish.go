package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Finish creates all remaining objects and the accounts, sets the executed GTIDs, and leaves the server read-only. The notes tell the
// operator what differs from the backup. It drops the saved progress last, so that another attempt can finish after any error.
func (s *Server) Finish(ctx context.Context) (notes []snapshot.Note, err error) {
	if s.sealed {
		return s.notes, s.finishSealed(ctx)
	}
	defer func() { s.first = false }()
	err = s.namedSession(ctx, func(cn *sql.Conn) error {
		if err := s.createRemaining(ctx, cn); err != nil {
			return err
		}
		return s.seal(ctx, cn)
	})
	return s.notes, err
}

// createRemaining creates everything except tables and rows: foreign keys, histograms, accounts, grants, views and stored programs.
func (s *Server) createRemaining(ctx context.Context, cn *sql.Conn) error {
	for _, d := range s.job.Schema.Databases {
		if err := s.createDatabase(ctx, cn, d.Name); err != nil { // those without tables
			return err
		}
	}
	if err := s.applyStopwords(ctx, cn); err != nil {
		return err
	}
	for _, t := range s.job.Schema.Tables {
		err := s.finishTable(ctx, cn, t)
		if err == nil {
			err = s.createHistograms(ctx, cn, t)
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", t.ID(), err)
		}
	}
	s.notes = append(s.notes, s.zoneNotes()...)
	if err := s.createAccounts(ctx, cn); err != nil {
		return err
	}
	waiting, err := s.grantFirst(ctx, cn)
	if err != nil {
		return err
	}
	if err := s.createObjects(ctx, cn); err != nil {
		return err
	}
	if !s.opts.ReplayFollows { // or the binary log brings more
		asleep, err := disabledEvents(ctx, cn)
		if s.notes = append(s.notes, asleep...); err != nil {
			return err
		}
	}
	if err := s.createProgramStandIns(ctx, cn); err != nil {
		return err
	}
	if err := s.grantLast(ctx, cn, waiting); err != nil {
		return err
	}
	if err := s.createViewStandIns(ctx, cn); err != nil { // after the grants, which a broken view may refuse
		return err
	}
	for _, d := range s.job.Schema.Databases {
		if strings.Contains(d.Create, "/* READ ONLY=1 */") {
			if err := execf(ctx, cn, readOnlySQL, sqltext.Identifier(d.Name)); err != nil {
				return fmt.Errorf("database %s: %w", d.Name, err)
			}
		}
	}
	return nil
}

// seal ends a load: it sets gtid_purged to the snapshot's GTIDs, restores the global variables, and turns super_read_only on.
func (s *Server) seal(ctx context.Context, cn *sql.Conn) error {
	err := exec(ctx, cn, resetSQL)
	if conn.ErrorNumber(err) == errSyntax {
		err = exec(ctx, cn, resetOldSQL)
	}
	if err != nil {
		return err
	}
	if !s.job.GTIDs.Empty() {
		if err := execf(ctx, cn, purgedSQL, s.job.GTIDs); err != nil {
			return err
		}
	}
	if err := s.resetGlobals(ctx, cn); err != nil {
		return err
	}
	if err := s.reconcileSettings(ctx, cn); err != nil {
		return err
	}
	last := dropStateSQL
	if s.opts.ReplayFollows {
		if err := s.saveNotes(ctx, cn); err != nil {
			return err
		}
		last = sealedSQL
	}
	if err := exec(ctx, cn, last); err != nil {
		return err
	}
	if !s.opts.ReplayFollows {
		if err := s.dropTemporaryAccounts(ctx, cn); err != nil {
			return err
		}
	}
	return s.blockWrites(ctx, cn)
}

// finishSealed ends a restore whose snapshot an earlier attempt has already loaded completely.
func (s *Server) finishSealed(ctx context.Context) error {
	if s.opts.ReplayFollows {
		return nil
	}
	if have, err := s.Executed(ctx); err != nil {
		return err
	} else if more := have.Minus(s.job.GTIDs); !more.Empty() && !mysql.IsHarmless(ctx, s.cfg, more) {
		return fmt.Errorf("server %s: binary log was played into it after the snapshot, %d transactions: take an empty server",
			s.cfg.Addr, more.Count())
	}
	return s.Forget(ctx)
}

// Executed returns the server's gtid_executed.
func (s *Server) Executed(ctx context.Context) (gtidset.Set, error) {
	executed, err := conn.Column[string](ctx, s.db, executedSQL)
	if err != nil {
		return gtidset.Set{}, fmt.Errorf("server %s: %w", s.cfg.Addr, err)
	}
	return gtidset.Parse(executed[0])
}

// Forget drops the saved progress and the temporary account that were kept for the binary log replay (Options.ReplayFollows). The server
// stays read-only.
func (s *Server) Forget(ctx context.Context) error {
	return s.namedSession(ctx, func(cn *sql.Conn) error {
		if err := s.allowAdminWrites(ctx, cn); err != nil {
			return err
		}
		if err := errors.Join(exec(ctx, cn, dropStateSQL), s.dropTemporaryAccounts(ctx, cn)); err != nil {
			return err
		}
		return s.blockWrites(ctx, cn)
	})
}
