package reach

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// reconnectTime is how long a running replica is given to reconnect after its dump thread was killed. A replica's first try is immediate.
const reconnectTime = time.Second

// killDumpThreads kills the dump threads of the replicas in Step.Others. A later probe shows which of them have reconnected. It returns a
// history message.
func killDumpThreads(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	var sessions []topology.Replica
	for _, name := range s.step.Others {
		replica, _ := s.chain.Server(name)
		sessions = append(sessions, promote.SessionsOf(replica, facts)...)
	}
	if len(sessions) == 0 {
		return "", nil
	}
	for _, session := range sessions {
		if err := server.KillSession(ctx, session.Session); err != nil {
			return "", err
		}
	}
	return "", s.Pause(ctx, reconnectTime)
}
