// Package sites keeps what a product's two sites know of each other current. Of a foreign peer it learns the disabled events before a
// cut-over, and looks for writes after it. At a standby it looks for what replication does not keep equal. It runs at the leader, beside
// the controller. It must not change the role of a site or a server.
package sites

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Conn is a session of the probe account, at this site's master or at a host of the peer.
type Conn interface {
	// ReadRecord returns the JSON of a site's topology.SiteRecord, or "". WriteRecord stores it.
	ReadRecord(ctx context.Context, site string) (string, error)
	WriteRecord(ctx context.Context, site, record string) error
	// Vouch holds a lock that is named after the record, for three seconds. Voucher returns the account that holds it, and the session's own.
	Vouch(ctx context.Context, record string) error
	Voucher(ctx context.Context, record string) (account, own string, err error)
	// DisabledEvents returns the scheduled events, as schema.name, that a person has disabled at the server.
	DisabledEvents(ctx context.Context) ([]string, error)
	Close() error
}

// Watcher is the leading watcher.
type Watcher interface {
	State() *journal.State
	Case(ctx context.Context, product string, look bool) (topology.Case, error)
	Propose(ctx context.Context, c journal.Command) (plan uint64, err error)
}

// Service tends the products that have a peer.
type Service struct {
	Watcher Watcher
	Dial    func(topology.Chain, topology.Server) Conn
	// CA returns the authority of the certificates of this site's servers, as PEM.
	CA func() string
	// Resolve returns the IP addresses of a host.
	Resolve func(ctx context.Context, host string) ([]string, error)
	// WriteAtPeer is that of reach.Server, for the chain's master.
	WriteAtPeer func(context.Context, topology.Chain, topology.PeerHost, gtidset.Set) (string, error)
	// FiltersAtPeer returns the binary log filters of the peer's host with this address that can leave data out.
	FiltersAtPeer func(ctx context.Context, chain topology.Chain, addr string) ([]string, error)
	// MemoryTables returns the quoted names of some MEMORY tables of a server of this site.
	MemoryTables func(context.Context, topology.Server) ([]string, error)

	faults sync.Map // by product: its faults
}

// every is the time between two rounds of a product.
const every = time.Second

// Run tends all products until the leader's term ends.
func (s *Service) Run(term context.Context) {
	var running sync.Map
	var all sync.WaitGroup
	defer all.Wait()
	for retry.Sleep(term, every) {
		for name, p := range s.Watcher.State().Products {
			if p.Chain.Site == nil {
				continue
			}
			if _, runs := running.LoadOrStore(name, true); !runs {
				all.Go(func() {
					defer running.Delete(name)
					(&product{Service: s}).run(term, name)
				})
			}
		}
	}
}

// faults has a sentence for each kind of work that has failed in a round.
type faults struct{ unshared, unchecked string }

// Fault says what has not worked in the product's latest round, each in a sentence or as "": to learn of the peer, and to look for
// filters and MEMORY tables.
func (s *Service) Fault(product string) (unshared, unchecked string) {
	stored, _ := s.faults.Load(product)
	latest, _ := stored.(faults)
	return latest.unshared, latest.unchecked
}

// product is the work for one product.
type product struct {
	*Service
	master     Conn // at masterAddr, or nil. That is this site's master, or that of a foreign peer
	masterAddr string
	written    string // the record that was last written, at writtenAt
	writtenAt  time.Time
	read       gtidset.Set // the transactions of a foreign peer that were looked at
	filters    look
	tables     look
}

func (p *product) run(ctx context.Context, name string) {
	defer p.faults.Delete(name)
	defer p.disconnect()
	for pause := time.Duration(0); retry.Sleep(ctx, pause); {
		live, err := p.Watcher.Case(ctx, name, false)
		if pause = every; err != nil || live.Chain.Site == nil {
			return
		}
		seen, began, fault := live.Assess(), time.Now(), ""
		switch facts, _ := seen.Facts(seen.Chain.Master()); {
		case facts == nil || !seen.Up(seen.Chain.Master()) || seen.Chain.HasRole(topology.SiteFenced):
		case seen.Chain.Site.Peer.Foreign() && seen.Chain.Standby():
			if err := p.learnForeignEvents(ctx, seen); err != nil {
				fault = fmt.Sprintf("Which scheduled events are disabled at the peer is unknown: %v.", err)
			}
		case seen.Chain.Site.Peer.Foreign():
			if err := p.findLateWrites(ctx, seen, facts.Executed); err != nil {
				fault = fmt.Sprintf("Whether the peer has taken writes since the cut-over is unknown: %v.", err)
			}
			pause = min(time.Minute, every+10*time.Since(began)) // the peer reads its newest binary log from the beginning
		case seen.Chain.Mode == topology.Auto:
			if err := p.share(ctx, seen); err != nil {
				fault = fmt.Sprintf("The sites do not share their hosts and disabled events: %v.", err)
			}
		}
		p.faults.Store(name, faults{unshared: fault, unchecked: p.findUnreplicated(ctx, seen)})
	}
}

// connect makes p.master a session at this server.
func (p *product) connect(chain topology.Chain, master topology.Server) {
	if p.masterAddr != master.Addr() {
		p.disconnect()
		p.master, p.masterAddr = p.Dial(chain, master), master.Addr()
	}
}

func (p *product) disconnect() {
	if p.master != nil {
		p.master.Close()
	}
}

// propose commits a command. One that a plan is in the way of comes again in the next round.
func (p *product) propose(ctx context.Context, c journal.Command) error {
	c.At, c.Actor = time.Now(), "failoverd"
	if _, err := p.Watcher.Propose(ctx, c); !errors.Is(err, journal.ErrStale) {
		return err
	}
	return nil
}
