package control

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// guardSilentAfter is the silence after which a guard counts as disconnected. It exceeds the pause between two polls.
	guardSilentAfter = 1500 * time.Millisecond
	// guardDiscoveryTimeout is how long guards may take to find a new leader: a poll at the old one has to end first.
	guardDiscoveryTimeout = GuardPoll + guardSilentAfter
)

// guardFindings reports for each reachable server whether its guard is connected. It returns nil except on the leader.
func (s *Service) guardFindings(ctx context.Context, chain topology.Chain, reachable map[string]topology.Facts) (found []api.Finding) {
	if len(reachable) == 0 || chain.Policy.Durability != topology.SemiSync || s.watcher.Confirm(ctx) != nil {
		return nil
	}
	servers := slices.DeleteFunc(slices.Clone(chain.Servers), func(server topology.Server) bool {
		_, ok := reachable[server.Name]
		return !ok
	})
	s.runner.PollUntil(ctx, guardDiscoveryTimeout-s.term.age(s.cluster.Term(), s.clock.Now()), func() bool {
		return !slices.ContainsFunc(servers, func(server topology.Server) bool {
			silence, known := s.Guards.timeSincePoll(server)
			return !known || silence >= guardSilentAfter
		})
	})
	r := topology.RequirementNamed("guard")
	for _, server := range servers {
		f := api.Finding{Product: chain.Product, Server: server.Name, Check: r.Name, Level: api.LevelWarn, Fix: r.Mend}
		switch silence, known := s.Guards.timeSincePoll(server); {
		case !known:
			f.Found = "no guard has reported to the leader"
		case silence >= guardSilentAfter:
			f.Found = fmt.Sprintf("its guard has been silent for %s", silence.Round(time.Second))
		default:
			f.Found, f.Level, f.Fix = "its guard is connected to the leader", api.LevelOK, ""
		}
		if f.Text = f.Found; f.Level != api.LevelOK {
			f.Text += ": " + r.Why
		}
		found = append(found, f)
	}
	return found
}

// timeSincePoll returns how long ago the server's guard last polled, and false if it never did.
func (g *Guards) timeSincePoll(server topology.Server) (time.Duration, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	guard := g.byAddr[server.Addr()]
	if guard == nil || guard.polls > 0 {
		return 0, guard != nil
	}
	return g.clock.Now().Sub(guard.seen), true
}

// termTimer measures how long the current Raft term has lasted, from when it was first seen.
type termTimer struct {
	mu    sync.Mutex
	term  uint64
	since time.Time
}

// age returns how long the Raft term has lasted, counted from the first call with that term.
func (t *termTimer) age(term uint64, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.term != term || t.since.IsZero() {
		t.term, t.since = term, now
	}
	return now.Sub(t.since)
}

// guardMissedAfter is the silence after which a guard is a problem. It outlasts an upgrade of its package, and the boot of its host.
const guardMissedAfter = 30 * time.Second

// agents returns what is known of the guard and the drop-ins of each server. This watcher has led for ledFor.
func (g *Guards) agents(state *journal.State, chain topology.Chain, ledFor time.Duration) map[string]summary.Agents {
	all := map[string]summary.Agents{}
	for _, server := range chain.Servers {
		silence, known := g.timeSincePoll(server)
		heardAgo, exits := g.lastReport(server)
		all[server.Name] = summary.Agents{RootDenied: g.isRootDenied(server), HeardAgo: heardAgo, Exits: exits,
			GuardSilent: ledFor > guardMissedAfter && (!known || silence > guardMissedAfter),
			Enrolled: slices.ContainsFunc(state.Hosts, func(h journal.HostRecord) bool {
				return h.Name == server.Name && h.Removed.IsZero() && slices.Contains(h.Products, chain.Product) &&
					(h.Has(journal.DatabaseHost) || h.Has(journal.DumpHost))
			})}
	}
	return all
}
