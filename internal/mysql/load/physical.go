package load

import (
	"context"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Settle gives a server that was made from a physical base the settings of its source: the files hold none. The notes name the
// settings that the server refused.
func Settle(ctx context.Context, cfg mysql.Config, schema snapshot.Schema) ([]snapshot.Note, error) {
	s, err := New(cfg, Options{Settle: true})
	if err != nil {
		return nil, err
	}
	db, err := s.open(conn.SessionSettings())
	if err != nil {
		return nil, err
	}
	defer db.Close()
	cn, err := db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer cn.Close()
	s.job.Schema = schema
	err = s.settle(ctx, cn)
	return s.notes, err
}
