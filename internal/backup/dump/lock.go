package dump

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

// ErrLocked says that another process is backing up the server.
var ErrLocked = errors.New("another process is copying this server")

// lockName is the GET_LOCK name that allows one backup of a server at a time. It is the same whichever product is backed up.
const lockName = "failoverd.dump"

// Lock keeps other failoverd processes from backing up the server until release, or until the lock's session is lost. It does not
// wait: it returns ErrLocked, with the session that has the lock.
func (s *Server) Lock(ctx context.Context) (release func(), err error) {
	session, err := connect(ctx, s.cfg)
	if err != nil {
		return nil, err
	}
	row, err := session.row(ctx, fmt.Sprintf(lockSQL, sqltext.String(lockName)))
	if err == nil && row[0] != "1" {
		err = fmt.Errorf("%w: session %s of %s has the lock", ErrLocked, row[1], s.cfg.Addr)
	}
	if err != nil {
		session.close()
		return nil, err
	}
	return session.close, nil
}
