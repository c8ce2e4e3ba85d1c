package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// examineConcurrency is how many chains are examined in parallel. A site may have hundreds.
	examineConcurrency = 32
	// examineTimeout is the time after which no further chain is examined. Servers behind a firewall take seconds each.
	examineTimeout = 12 * time.Second
	// dryRunTTL is how long the findings of a dry run are reused.
	dryRunTTL = time.Minute
)

// dryRunCache keeps the findings of the latest dry run of an inventory change, so that the real request need not examine the servers again.
type dryRunCache struct {
	mu        sync.Mutex
	inventory string // the inventory text that the dry run checked
	at        time.Time
	found     examination
}

// put stores what a dry run found at the servers. inventory is the inventory text that was checked, and at is the time of the check.
func (e *dryRunCache) put(inventory string, at time.Time, found examination) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.inventory, e.at, e.found = inventory, at, found
}

// take returns what the last dry run found at the servers, if that run is recent and checked this inventory text. It empties the cache.
func (e *dryRunCache) take(inventory string, now time.Time) (found examination, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if inventory == e.inventory && now.Sub(e.at) < dryRunTTL {
		found, ok = e.found, true
	}
	e.inventory, e.at, e.found = "", time.Time{}, examination{}
	return found, ok
}

// examination holds the problems and server facts that the requirement checks (Doctor) found while checking a change of the inventory.
type examination struct {
	// problems are Doctor's findings for the products that change. Only data unrelated to the chain stops the change. With any other fault,
	// the failover rules keep the server out of the roles that it is unfit for.
	problems []api.Finding
	// facts and foreignData are by address.
	facts       map[string]topology.Facts
	foreignData map[string]string
}

// examine checks the server requirements of each product that the edit adds or changes. After examineTimeout it may skip products, and adds
// a warning. If any server is new or moved, it also collects the probe results of all existing servers, to find duplicate UUIDs.
func (s *Service) examine(ctx context.Context, edit inventoryEdit) examination {
	// Known products come first, for failoverd may act on their new servers at once.
	names := edit.Before.Names()
	for _, name := range slices.Sorted(maps.Keys(edit.After)) {
		if edit.Before.Products[name] == nil {
			names = append(names, name)
		}
	}
	arrivals := slices.ContainsFunc(names, edit.hasNewServers)
	watched, asked := make([]map[string]topology.Facts, len(names)), make([]examination, len(names))
	began, left := s.clock.Now(), atomic.Int32{}
	var all errgroup.Group
	all.SetLimit(examineConcurrency)
	for i, name := range names {
		all.Go(func() error {
			inTime := s.clock.Now().Sub(began) <= examineTimeout
			before, known := edit.Before.Products[name]
			if known && arrivals {
				watched[i] = s.probedFacts(ctx, before.Chain, inTime)
			}
			switch chain, stays := edit.After[name]; {
			case !stays || known && inventory.Diff([]topology.Chain{before.Chain}, []topology.Chain{chain}) == "":
			case inTime || known && edit.hasNewServers(name):
				asked[i] = s.examineChain(ctx, chain)
			default:
				left.Add(1)
			}
			return nil
		})
	}
	_ = all.Wait() // no goroutine returns an error
	out := examination{facts: map[string]topology.Facts{}, foreignData: map[string]string{}}
	for _, facts := range watched {
		maps.Copy(out.facts, facts)
	}
	for _, one := range asked {
		out.problems = append(out.problems, one.problems...)
		maps.Copy(out.facts, one.facts)
		maps.Copy(out.foreignData, one.foreignData)
	}
	if n := left.Load(); n > 0 {
		out.problems = append(out.problems,
			api.Finding{Level: api.LevelWarn, Check: "examined", Text: fmt.Sprintf("products that were not examined, "+
				"because the servers of others answered too slowly: %d. \"failoverd doctor PRODUCT\" examines one", n)})
	}
	return out
}

// examineChain checks one chain's servers with Doctor. It returns the warnings, the errors and the servers' facts.
func (s *Service) examineChain(ctx context.Context, chain topology.Chain) examination {
	out := examination{facts: map[string]topology.Facts{}, foreignData: map[string]string{}}
	findings, facts := s.doctor.Examine(ctx, chain)
	for _, s := range chain.Servers {
		if f, answers := facts[s.Name]; answers {
			f.Settings = nil // most of their size, and there may be thousands
			out.facts[s.Addr()] = f
		}
	}
	for _, f := range findings {
		if f.Level == api.LevelOK {
			continue
		}
		out.problems = append(out.problems, f)
		if s, known := chain.Server(f.Server); known && f.Check == topology.ReqForeignData {
			out.foreignData[s.Addr()] = cmp.Or(f.Found, f.Text)
		}
	}
	return out
}

// probedFacts returns the latest probe results of a chain's servers, by address.
// If mayProbe is true and a server was never seen, it probes the chain first.
func (s *Service) probedFacts(ctx context.Context, chain topology.Chain, mayProbe bool) map[string]topology.Facts {
	unseen := slices.ContainsFunc(chain.Servers, func(s topology.Server) bool { return s.UUID == "" })
	live, err := s.watcher.Live(ctx, chain.Product, mayProbe && unseen)
	if err != nil {
		return nil // it was removed meanwhile
	}
	out := map[string]topology.Facts{}
	for _, s := range chain.Servers {
		for _, v := range live.Case.Views {
			if seen := v.Sightings[s.Name]; seen.Contact == topology.Answered && seen.Facts != nil {
				out[s.Addr()] = *seen.Facts
			}
		}
	}
	return out
}
