// Package apitest has a Backend that needs no watcher: a journal in memory and views that a test sets. The API's own tests and the CLI's
// use it. The package must not be imported by the product.
package apitest

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Backend implements Watcher. Set its fields before it is used.
type Backend struct {
	Self string
	// LeaderID and LeaderAPI are what Leader answers; the Backend leads when LeaderID is Self.
	LeaderID, LeaderAPI string
	Members             []api.Watcher
	// Clock is the time of everything that happens here.
	Clock time.Time
	// ProposeError, once set, is what every Propose answers; nothing changes then.
	ProposeError error
	// ConfirmError is what Confirm answers while the Backend leads.
	ConfirmError error
	// Findings are what Adopt and Doctor answer, Found the chain that Adopt finds.
	Findings []api.Finding
	Found    topology.Chain
	// FactsAt are the facts that Examine finds, by address.
	FactsAt map[string]topology.Facts
	// Examined is how many chains Examine was asked for, each of which takes ExamineTakes.
	Examined     int
	ExamineTakes time.Duration
	StoredAt     uint64
	StoreErr     error
	// Further are the other stores.
	Further []api.ConfigStore
	// Documents are those that the store has, the oldest first.
	Documents []*publish.Head
	ReadyErr  error
	Waiting   string
	// Asked are the calls that changed the cluster.
	Asked []string
	// Peer is what the hosts of every peer answer.
	Peer topology.PeerView
	// Runs makes every accepted plan run to its end at once.
	Runs bool
	// Settles makes every server be as the journal has it, whatever See was told.
	Settles bool

	finishing sync.Mutex
	mu        sync.Mutex
	state     *journal.State
	index     uint64
	changed   chan struct{}
	views     map[string][]topology.View
}

// New returns the leader of a cluster of three that knows no product.
func New() *Backend {
	return &Backend{
		Self: "w1", LeaderID: "w1", LeaderAPI: "http://127.0.0.1:7480",
		Members: []api.Watcher{
			{ID: "w1", Raft: "10.0.0.11:7481", API: "http://127.0.0.1:7480", Voter: true, Leader: true, LastContactMs: -1},
			{ID: "w2", Raft: "10.0.0.12:7481", API: "http://127.0.0.2:7480", Voter: true, LastContactMs: 12},
			{ID: "w3", Raft: "10.0.0.13:7481", Voter: true, LastContactMs: 40},
		},
		Clock: time.Date(2026, 11, 22, 20, 51, 0, 0, time.UTC),
		state: journal.New(), changed: make(chan struct{}), views: map[string][]topology.View{},
	}
}

// Must commits a command, and panics when the journal refuses it.
func (b *Backend) Must(c journal.Command) {
	if c.At.IsZero() {
		c.At = b.Now()
	}
	if _, err := b.commit(c); err != nil {
		panic(err)
	}
}

func (b *Backend) commit(c journal.Command) (plan uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.index++
	if err := b.state.ApplyCommand(b.index, c); err != nil {
		return 0, err
	}
	close(b.changed)
	b.changed = make(chan struct{})
	if c.Accept != nil {
		plan = b.state.Plans
	}
	return plan, nil
}

// Now is the Clock, for the handler's options.
func (b *Backend) Now() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Clock
}

// See sets what the watchers see of a product.
func (b *Backend) See(product string, views ...topology.View) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.views[product] = views
}

// Step ends the next step of a product's open plan, which took ms milliseconds.
func (b *Backend) Step(product string, text string, ms int64) {
	p, _ := b.Product(product)
	open := p.Open
	b.mu.Lock()
	b.Clock = b.Clock.Add(time.Duration(ms) * time.Millisecond)
	b.mu.Unlock()
	b.Must(journal.Command{At: b.Now(), Actor: open.Plan.Actor, Done: &journal.StepDone{Product: product, Plan: open.Plan.ID, Index: open.Next,
		Undoing: open.Undoing, Note: promote.Note{Step: open.Steps()[open.Next].String(), Text: text, Ms: ms}}})
}

// Finish ends every step that is left of a product's open plan.
func (b *Backend) Finish(product string) {
	b.finishing.Lock() // the end of one plan may let a request in, whose plan another goroutine finishes
	defer b.finishing.Unlock()
	for n := int64(1); ; n++ {
		if p, _ := b.Product(product); p.Open == nil {
			return
		}
		b.Step(product, "", n)
	}
}

// ID implements Watcher.
func (b *Backend) ID() string { return b.Self }

// State implements Watcher.
func (b *Backend) State() *journal.State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state.Clone()
}

// Product is a private copy of one product, false when there is none.
func (b *Backend) Product(name string) (journal.Product, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, ok := b.state.Products[name]
	if !ok {
		return journal.Product{}, false
	}
	alone := journal.New() // to copy all 50 for each of 50 takes long
	alone.Products[name] = p
	return *alone.Clone().Products[name], true
}

// Changed implements Watcher.
func (b *Backend) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed
}

// IsLeader implements Watcher.
func (b *Backend) IsLeader() bool {
	id, _ := b.Leader()
	return id == b.Self
}

// Leader implements Watcher.
func (b *Backend) Leader() (id, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.LeaderID, b.LeaderAPI
}

// Confirm implements Watcher.
func (b *Backend) Confirm(context.Context) error {
	if !b.IsLeader() {
		return api.ErrNotLeader
	}
	return b.ConfirmError
}

// Lose makes the watcher lose its leader, which it may be itself, while it is used.
func (b *Backend) Lose() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.LeaderID, b.LeaderAPI = "", ""
}

// Term implements Watcher.
func (b *Backend) Term() uint64 { return 3 }

// Entries implements Watcher.
func (b *Backend) Entries() uint64 { return 4711 }

// Watchers implements Watcher.
func (b *Backend) Watchers() []api.Watcher { return b.Members }

// Live implements Watcher.
func (b *Backend) Live(_ context.Context, product string, _ bool) (requests.Live, error) {
	p, ok := b.Product(product)
	if !ok {
		return requests.Live{}, fmt.Errorf("product %s: %w", product, api.ErrNotFound)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	views := b.views[product]
	if b.Settles {
		views = SettledViews(p.Chain)
	}
	c := topology.Case{Chain: p.Chain, Watchers: len(b.Members), Views: views, Now: b.Clock, Published: true, Peer: b.Peer}
	live := requests.Live{Case: c, Verdict: topology.Judge(c), At: b.Clock}
	if b.LeaderID != b.Self {
		return requests.Live{Case: c, Verdict: topology.Verdict{Rule: "not-leading", Action: topology.None}}, nil
	}
	if p.Open != nil {
		live.Waiting = b.Waiting
	}
	if may, why := p.Chain.MayAct(b.Clock, live.Verdict.Action); !may && promote.For(c, live.Verdict) != nil {
		live.Would = live.Verdict.Action.Withheld(why)
	}
	return live, nil
}

// Views implements Watcher.
func (b *Backend) Views(_ context.Context, product string, _ bool) (topology.View, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.views[product]) == 0 {
		return topology.View{}, fmt.Errorf("product %s: %w", product, api.ErrNotFound)
	}
	view := b.views[product][0]
	view.Sightings = maps.Clone(view.Sightings) // the caller may change them
	return view, nil
}

// Propose implements Watcher.
func (b *Backend) Propose(_ context.Context, c journal.Command) (plan uint64, err error) {
	if b.ProposeError != nil {
		return 0, b.ProposeError
	}
	runs := b.Runs // a test may change it once it sees the commit
	if plan, err = b.commit(c); err != nil {
		return 0, err
	}
	if runs && c.Accept != nil {
		b.Finish(c.Accept.Product)
	}
	return plan, nil
}

// Join implements Watcher.
func (b *Backend) Join(_ context.Context, id, raft string) error {
	return b.ask("join " + id + " " + raft)
}

// Remove implements Watcher.
func (b *Backend) Remove(_ context.Context, id string) error { return b.ask("remove " + id) }

// Transfer implements Watcher.
func (b *Backend) Transfer(_ context.Context, to string) error { return b.ask("transfer " + to) }

func (b *Backend) ask(what string) error {
	if b.ProposeError != nil {
		return b.ProposeError
	}
	b.Asked = append(b.Asked, what)
	return nil
}

// Adopt implements Watcher.
func (b *Backend) Adopt(_ context.Context, product, _ string) (topology.Chain, []api.Finding, error) {
	chain := b.Found
	chain.Product = product
	return chain, b.Findings, nil
}

// Examine implements Watcher.
func (b *Backend) Examine(_ context.Context, chain topology.Chain) ([]api.Finding, map[string]topology.Facts) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.Examined++
	b.Clock = b.Clock.Add(b.ExamineTakes)
	facts := map[string]topology.Facts{}
	for _, s := range chain.Servers {
		if f, answers := b.FactsAt[s.Addr()]; answers {
			facts[s.Name] = f
		}
	}
	return b.Findings, facts
}

// Stores implements Watcher.
func (b *Backend) Stores() []api.ConfigStore {
	first := api.ConfigStore{Name: "store", Version: b.StoredAt}
	if b.StoreErr != nil {
		first.Error = b.StoreErr.Error()
	}
	return append([]api.ConfigStore{first}, b.Further...)
}

// Versions implements Watcher.
func (b *Backend) Versions(_ context.Context, n int) ([]publish.Version, error) {
	out := []publish.Version{}
	for i := len(b.Documents) - 1; i >= 0 && len(out) < n; i-- {
		out = append(out, publish.Version{Number: b.Documents[i].Document.Version, Stored: b.Documents[i].Document.GeneratedAt})
	}
	return out, b.StoreErr
}

// Version implements Watcher.
func (b *Backend) Version(_ context.Context, number uint64) (*publish.Head, error) {
	for _, head := range b.Documents {
		if head.Document.Version == number {
			return head, nil
		}
	}
	return nil, fmt.Errorf("%w: %d", publish.ErrNoVersion, number)
}

// Ready implements Watcher.
func (b *Backend) Ready() error { return b.ReadyErr }

// ChangedRows implements control.Doctor. Every transaction here has changed the same row.
func (*Backend) ChangedRows(_ context.Context, _ topology.Server, set gtidset.Set) ([]string, error) {
	return []string{fmt.Sprintf("`shop`.`orders`: %d row changes (`id` = 7)", set.Count())}, nil
}
