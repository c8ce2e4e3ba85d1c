package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// lookEvery is the least time between two looks for filters, or for MEMORY tables.
const lookEvery = 5 * time.Second

// look is a check that is too dear for every round.
type look struct {
	due time.Time
	err error // of its latest run
}

// run calls check if it is due, and returns the latest error. A check that takes long is repeated seldom: a server may have very many
// tables.
func (l *look) run(ctx context.Context, check func(context.Context) error) error {
	began := time.Now()
	if began.Before(l.due) {
		return l.err
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	l.err = check(ctx)
	l.due = time.Now().Add(min(lookEvery+100*time.Since(began), time.Minute))
	return l.err
}

// findUnreplicated lets a standby record what "peer set" would have refused, had it been there then. It says in a sentence what is
// unknown, or returns "".
func (p *product) findUnreplicated(ctx context.Context, seen *topology.Assessment) string {
	if !seen.Chain.HasRole(topology.SiteStandby) || !seen.Up(seen.Chain.Master()) {
		return ""
	}
	filtersErr := p.filters.run(ctx, func(ctx context.Context) error { return p.findLogFilter(ctx, seen) })
	tablesErr := p.tables.run(ctx, func(ctx context.Context) error { return p.findMemoryTables(ctx, seen.Chain) })
	if err := cmp.Or(filtersErr, tablesErr); err != nil {
		return fmt.Sprintf("Whether there is a binary log filter or a MEMORY table is unknown: %v.", err)
	}
	return ""
}

func (p *product) findLogFilter(ctx context.Context, seen *topology.Assessment) error {
	chain := seen.Chain
	if chain.Site.LogFilter != "" {
		return nil
	}
	var failed error
	for _, host := range seen.FeedingHosts() {
		filters, err := p.FiltersAtPeer(ctx, chain, host.Addr)
		if len(filters) > 0 {
			found := journal.SetPeerFindings{Product: chain.Product, Epoch: chain.Epoch,
				LogFilter: fmt.Sprintf("%s (%s)", host.Addr, strings.Join(filters, ", "))}
			return p.propose(ctx, journal.Command{PeerFound: &found})
		}
		failed = cmp.Or(failed, err)
	}
	return failed
}

func (p *product) findMemoryTables(ctx context.Context, chain topology.Chain) error {
	master, _ := chain.At(topology.Master)
	tables, err := p.MemoryTables(ctx, master)
	slices.Sort(tables)
	if err != nil || slices.Equal(tables, chain.Site.MemoryTables) {
		return err
	}
	found := journal.SetPeerFindings{Product: chain.Product, Epoch: chain.Epoch, MemoryTables: append([]string{}, tables...)}
	return p.propose(ctx, journal.Command{PeerFound: &found})
}
