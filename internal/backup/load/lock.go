package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Lock keeps other restores out of a server until release is called: concurrent restores would mix up their saved progress. It waits some
// seconds for the session of a killed restore to end.
func Lock(ctx context.Context, cfg mysql.Config) (release func(), err error) {
	s, err := New(WorkingLogin(ctx, cfg), Options{})
	if err != nil {
		return nil, err
	}
	db, err := s.open(map[string]string{"wait_timeout": "31536000"}) // the most: the session waits for as long as the restore takes
	if err != nil {
		return nil, err
	}
	cn, err := db.Conn(ctx)
	if err == nil {
		var got sql.NullInt64
		if got, err = conn.Value[sql.NullInt64](ctx, cn, lockSQL); err == nil && got.Int64 != 1 {
			err = errors.New("another restore into it is under way")
		}
	}
	release = func() {
		if cn != nil {
			_ = cn.Close() // back into the pool, which ends it
		}
		_ = db.Close()
	}
	if err != nil {
		release()
		return nil, fmt.Errorf("server %s: %w", cfg.Addr, err)
	}
	return release, nil
}
