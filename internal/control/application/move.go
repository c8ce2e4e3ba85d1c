package application

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Mover ends the sessions whose writes a read-only server refuses. A pool keeps a connection that gets error 1290, and replaces one that
// is closed: it then looks its master up again.
type Mover interface {
	// RefusedWriters returns their accounts, as user@host, by session. It spares the administrators at the server's own host.
	RefusedWriters(ctx context.Context) (map[uint64]string, error)
	// EndRefusedWriters ends these sessions for as long as the server is read-only.
	EndRefusedWriters(ctx context.Context, ids []uint64) error
}

// moveFor is how long after a promotion clients are moved. It outlasts the usual TTL of a DNS record.
const moveFor = 10 * time.Minute

// move identifies the moving of clients after one promotion.
type move struct {
	epoch uint64
	from  string
}

// moveClients ends the sessions whose writes the former master refuses. The history tells of the first time. A failure needs no report:
// the next look tries again, and writes that are still refused become a problem.
func (s *Service) moveClients(ctx context.Context, seen *topology.Assessment) {
	chain := seen.Chain
	server, known := chain.Server(chain.Last.From)
	if may, _ := chain.MayAct(seen.Now, topology.Fence); !may || !known || s.Open == nil || seen.Now.Sub(chain.Last.At) > moveFor ||
		s.Runner.Promotes(chain.Product) {
		return
	}
	at, err := s.Open(server)
	if err != nil {
		return
	}
	writers, err := at.RefusedWriters(ctx)
	if err != nil || len(writers) == 0 {
		return
	}
	this := move{chain.Last.Epoch, server.Name}
	s.mu.Lock()
	recorded := s.moves[chain.Product] == this
	s.mu.Unlock()
	if !recorded {
		accounts := slices.Compact(slices.Sorted(maps.Values(writers)))
		why := printable.Reason(fmt.Sprintf("it refuses the writes of %s, and %s is the master; such sessions are ended until %s",
			printable.List(accounts, 5), chain.Master(), topology.FormatTime(chain.Last.At.Add(moveFor))))
		if s.Runner.Commit(ctx, requests.Caller{Actor: "failoverd"}, journal.Chore(chain.Product, server.Name, "kill", why, nil)) != nil {
			return
		}
		s.mu.Lock()
		if s.moves == nil {
			s.moves = map[string]move{}
		}
		s.moves[chain.Product] = this
		s.mu.Unlock()
	}
	_ = at.EndRefusedWriters(ctx, slices.Sorted(maps.Keys(writers)))
}
