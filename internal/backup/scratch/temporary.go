package scratch

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/failoverd/failoverd/internal/mysql"
)

// Temporary starts a server that serves one drill, partial restore or physical base, in a directory of its own below o.Dir. An empty Dir
// means the system's directory for large temporary files. The server is killed before it fills that disk; Remove then says so.
func Temporary(ctx context.Context, o Options) (*Server, error) {
	id := fmt.Sprintf("%012x", rand.Uint64N(1<<48))
	w, err := claimWorkspace(o.Dir, temporaryPrefix+id, o.Disk)
	if err != nil {
		return nil, err
	}
	o.uuid = mysql.DrillUUIDPrefix + id // so the watchers take it for no stranger
	return w.start(ctx, o)
}

// start starts the workspace's server, which releases the workspace when it is removed. So does a failure.
func (w *workspace) start(ctx context.Context, o Options) (*Server, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.full, cancel)()
	o.Dir = filepath.Join(w.dir, "server")
	s, err := New(ctx, o)
	if err != nil {
		return nil, errors.Join(w.release(), err)
	}
	s.workspace = w
	s.proc.yieldMemory()
	context.AfterFunc(w.full, s.proc.kill)
	return s, nil
}
