package guard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// loginPause is the time between two tries of root's login.
const loginPause = 10 * time.Second

// LoginReporter wraps the client of the leading watcher, and tells it when root cannot log in as the drop-ins of mysqld's unit do. Nobody
// else would notice before the next stop, which is a kill then. With that login it also tells what the next start would lose.
type LoginReporter struct {
	Leader
	// Denied tries the login at the server with this process and socket.
	Denied func(ctx context.Context, pid int, socket string) bool
	// Loses returns the settings that the chain needs, and that this server would not start with.
	Loses func(ctx context.Context, pid int, socket string) []string

	denied atomic.Bool
	loses  atomic.Pointer[[]string]
}

// Guard adds the result of the latest try to the guard's poll, and forwards it. It implements Leader.
func (l *LoginReporter) Guard(ctx context.Context, ask api.GuardRequest) (api.GuardReply, error) {
	ask.RootDenied = l.denied.Load()
	if loses := l.loses.Load(); loses != nil {
		ask.StartLoses = *loses
	}
	return l.Leader.Guard(ctx, ask)
}

// Run tries root's login at the server in a data directory until ctx ends.
func (l *LoginReporter) Run(ctx context.Context, dataDir string) {
	known, socket := 0, ""
	for pause := time.Duration(0); retry.Sleep(ctx, pause); pause = loginPause {
		if pid, _ := proc.findMysqld(dataDir); pid != known || socket == "" { // each search counts as an aborted connection
			known, socket = pid, proc.respondingSocket(ctx, pid)
		}
		l.denied.Store(socket != "" && l.Denied(ctx, known, socket))
		var loses []string
		if socket != "" && !l.denied.Load() {
			loses = l.Loses(ctx, known, socket)
		}
		l.loses.Store(&loses)
	}
}
