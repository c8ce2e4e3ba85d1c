package changes

import (
	"context"
	"database/sql"
	"errors"

	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

var _ binlog.Inspector = (*Reader)(nil)

// Change implements binlog.Inspector. It classifies transactions as the watchers classify errant ones.
func (r *Reader) Change(ctx context.Context, set topology.GTIDSet) (string, error) {
	return errant.FindDataChange(ctx, errantSource{r}, set)
}

// errantSource adapts a Reader to errant.Engines. It needs only the dump service's account.
type errantSource struct{ reader *Reader }

// Look implements errant.Source.
func (i errantSource) Look(ctx context.Context) (topology.Facts, error) {
	s, err := i.reader.State(ctx)
	return topology.Facts{UUID: s.UUID, Executed: s.Executed, Purged: s.Purged}, err
}

// ReadBinlog implements errant.Source.
func (i errantSource) ReadBinlog(ctx context.Context, without topology.GTIDSet, yield func([]byte) (bool, error)) error {
	return i.reader.config.ReadBinlog(ctx, without, yield, func() (bool, error) { return false, nil })
}

// Columns implements errant.Source. errant.Change decodes no rows.
func (errantSource) Columns(context.Context, string, string) ([]errant.Column, error) {
	return nil, nil
}

// Engine implements errant.Engines.
func (i errantSource) Engine(ctx context.Context, schema, table string) (engine string, err error) {
	db := open(i.reader.config)
	defer db.Close()
	if err = db.QueryRowContext(ctx, engineSQL, schema, table).Scan(&engine); errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return engine, err
}
