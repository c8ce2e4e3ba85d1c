package changes

import (
	"context"
	"database/sql"
	"errors"

	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var _ binlog.Inspector = (*Reader)(nil)

// Change describes the first transaction in set that may have changed rows or definitions, or returns "" if there is none. It uses the same
// rules as failoverd's check of errant transactions.
func (r *Reader) Change(ctx context.Context, set gtidset.Set) (string, error) {
	what, _, err := errant.FindDataChange(ctx, errantSource{r}, set) // set was written at this server
	return what, err
}

// errantSource lets the check for errant transactions read a server through a Reader; it implements errant.EngineSource. It needs only
// the backup account.
type errantSource struct{ reader *Reader }

// Status returns the server's UUID and its executed and purged GTIDs.
func (i errantSource) Status(ctx context.Context) (topology.Facts, error) {
	s, err := i.reader.State(ctx)
	return topology.Facts{UUID: s.UUID, Executed: s.Executed, Purged: s.Purged}, err
}

// ReadBinlog passes the raw events of the binary log to yield, except for the transactions in without, until yield returns false.
func (i errantSource) ReadBinlog(ctx context.Context, without gtidset.Set, yield func([]byte) (bool, error)) error {
	return i.reader.config.ReadBinlog(ctx, without, yield, func() (bool, error) { return false, nil })
}

// Engine returns a table's storage engine.
func (i errantSource) Engine(ctx context.Context, schema, table string) (engine string, err error) {
	db := open(i.reader.config)
	defer db.Close()
	if err = db.QueryRowContext(ctx, engineSQL, schema, table).Scan(&engine); errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return engine, err
}
