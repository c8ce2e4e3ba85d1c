package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createHistograms computes a table's histograms from its restored rows. A histogram that fails is reported in a note.
func (s *Server) createHistograms(ctx context.Context, cn *sql.Conn, t snapshot.Table) (err error) {
	if len(t.Histograms) > 0 && s.opts.PersistSettings {
		// MySQL makes none under read_only, whoever asks. Only a server that nobody else uses is opened for that.
		before, _, opening := variables.Change(ctx, cn, []variables.Setting{{Name: "read_only", Value: "OFF"}})
		defer func() { err = errors.Join(err, variables.PutBack(ctx, cn, before)) }()
		if opening != nil {
			return opening
		}
	}
	for _, h := range t.Histograms {
		statement := HistogramStatement(t.ID(), h)
		var table, operation, kind, text, problem string
		err := conn.EachRow(ctx, cn, statement, []any{&table, &operation, &kind, &text}, func() {
			if kind != "status" {
				problem = text
			}
		})
		if conn.ErrorNumber(err) != 0 {
			problem = err.Error()
		} else if err != nil {
			return err
		}
		if problem != "" {
			s.addNote(snapshot.Note{Text: fmt.Sprintf("the histogram of %s.%s could not be made: %s", t.ID(), h.Column, problem), SQL: statement})
		}
	}
	return nil
}

// HistogramStatement returns the ANALYZE TABLE statement that rebuilds histogram h of table t.
func HistogramStatement(t snapshot.TableID, h snapshot.Histogram) string {
	statement := fmt.Sprintf(histogramSQL, t.Quoted(), sqltext.Identifier(h.Column), h.Buckets)
	if h.AutoUpdate {
		statement += " AUTO UPDATE"
	}
	return statement
}
