package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// InventoryJournal is what a change of the inventory needs of the leader.
type InventoryJournal interface {
	// State is the journal now, and Changed is closed at its next change.
	State() *journal.State
	Changed() <-chan struct{}
	// Propose commits a command and returns the number of the plan that it accepts.
	Propose(ctx context.Context, c journal.Command) (plan uint64, err error)
}

// InventoryEditor carries out one person's change of the inventory.
type InventoryEditor struct {
	Journal InventoryJournal
	// Look examines the servers of a product now.
	Look       func(ctx context.Context, product string) (topology.Case, error)
	Now        func() time.Time
	Actor, Via string
}

// departure is what leaves the inventory of one product.
type departure struct {
	product string
	whole   bool // the product itself leaves
	servers []string
}

// releasedAtOnce is how many products are released at the same time.
const releasedAtOnce = 32

// departures are the servers to release. Of a product that was only observed nothing was switched on. A server that
// another entry has too stays as it is: it may be the acker of that product.
func (c InventoryChange) departures() []departure {
	staying := c.owners(func(product string, s topology.Server) bool { return !c.arrives(product, s) })
	var out []departure
	for _, product := range c.Before.Names() {
		after, stays := c.After[product]
		d := departure{product: product, whole: !stays}
		for _, s := range c.Before.Products[product].Chain.Servers {
			_, kept := after.Server(s.Name)
			if _, shared := staying.other(serverOwner{product, s.Name}, canonicalAddr(s), s.UUID); !kept && !shared {
				d.servers = append(d.servers, s.Name)
			}
		}
		if len(d.servers) > 0 && c.managed(product) {
			out = append(out, d)
		}
	}
	return out
}

// ReleaseNotes say where semi-sync is switched off before the change.
func (c InventoryChange) ReleaseNotes() []string {
	var notes []string
	for _, d := range c.departures() {
		note := fmt.Sprintf("failoverd first switches semi-sync off at %s of %s", strings.Join(d.servers, ", "), d.product)
		if d.whole {
			note += ": writes go on, unprotected"
		} else {
			note += ": replication goes on until you stop it"
		}
		notes = append(notes, note)
	}
	return notes
}

// plan returns the plan, nil for none, and the servers that it is for. failoverd never acted on a foreign server.
func (d departure) plan(c topology.Case, actor string) (*promote.Plan, []string) {
	servers := slices.DeleteFunc(slices.Clone(d.servers), c.Digest().Foreign)
	if d.whole {
		return promote.ForProductRelease(c, servers, actor), servers
	}
	return promote.ForRelease(c, servers, actor), servers
}

// Preview says what would be left for a person to do. It changes nothing.
func (e InventoryEditor) Preview(ctx context.Context, change InventoryChange) (left []string, err error) {
	return eachDeparture(change.departures(), func(d departure) ([]string, error) {
		c, err := e.Look(ctx, d.product)
		if err != nil {
			return nil, err
		}
		plan, servers := d.plan(c, e.Actor)
		var done []promote.Note
		if plan != nil {
			done = make([]promote.Note, len(plan.Steps))
		}
		return promote.LeftAfterRelease(c, servers, plan, done), nil
	})
}

// ErrHalfRemoved is wrapped when the release of servers began and the inventory may be as it was.
var ErrHalfRemoved = errors.New("the removal began and was not finished")

// Apply has the controller release the servers that leave, then commits the inventory. It returns what is left for a
// person to do. The same change again finishes one that was broken off.
func (e InventoryEditor) Apply(ctx context.Context, change InventoryChange, wanted journal.Inventory) (left []string, err error) {
	departures := change.departures()
	if len(departures) == 0 {
		_, err := e.propose(ctx, journal.Command{Inventory: &wanted})
		return nil, err
	}
	if deadline, bounded := ctx.Deadline(); bounded { // a caller that goes away must not leave it half done
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(context.WithoutCancel(ctx), deadline)
		defer cancel()
	}
	left, err = eachDeparture(departures, func(d departure) ([]string, error) { return e.release(ctx, d) })
	if err == nil {
		err = e.commit(ctx, wanted)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrHalfRemoved, err)
	}
	return left, nil
}

func eachDeparture(departures []departure, do func(departure) ([]string, error)) ([]string, error) {
	left := make([][]string, len(departures))
	var all errgroup.Group
	all.SetLimit(releasedAtOnce)
	for i, d := range departures {
		all.Go(func() (err error) {
			left[i], err = do(d)
			return err
		})
	}
	err := all.Wait()
	return slices.Concat(left...), err
}

func (e InventoryEditor) release(ctx context.Context, d departure) (left []string, err error) {
	if d.whole { // or the rules would switch semi-sync on again
		if _, err := e.propose(ctx, journal.Command{Mode: &journal.SetMode{Product: d.product, Mode: topology.Observe}}); err != nil {
			return nil, err
		}
	}
	for ctx.Err() == nil {
		if _, err := e.awaitIdle(ctx, d.product); err != nil {
			return nil, err
		}
		c, err := e.Look(ctx, d.product)
		if err != nil {
			return nil, err
		}
		plan, servers := d.plan(c, e.Actor)
		if plan == nil {
			return promote.LeftAfterRelease(c, servers, nil, nil), nil
		}
		if err := e.stillSpare(d); err != nil {
			return nil, err
		}
		plan.Via = e.Via
		id, err := e.propose(ctx, journal.Command{Accept: plan})
		if errors.Is(err, journal.ErrStale) { // a repair came first
			continue
		}
		if err != nil {
			return nil, err
		}
		end, err := e.awaitEnd(ctx, id)
		if err != nil {
			return nil, err
		}
		if end.Result != journal.ResultDone && !d.whole { // for a failover, which may need these servers
			return nil, fmt.Errorf("plan %d of %s was %s", id, d.product, end.Outcome)
		}
		return promote.LeftAfterRelease(c, servers, plan, end.Phases), nil
	}
	return nil, ctx.Err()
}

// stillSpare fails when a leaving server became the master or an acker of a product that stays.
func (e InventoryEditor) stillSpare(d departure) error {
	p, known := e.Journal.State().Products[d.product]
	for _, name := range d.servers {
		if known && !d.whole && (p.Chain.IsAcker(name) || p.Chain.Master() == name) {
			return fmt.Errorf("the writes of %s depend on %s by now", d.product, name)
		}
	}
	return nil
}

// commit waits for the repairs that follow a release, such as arming another slave: the journal takes no inventory for a
// product with an open plan.
func (e InventoryEditor) commit(ctx context.Context, wanted journal.Inventory) error {
	products := slices.Clone(wanted.Remove)
	for _, chain := range wanted.Chains {
		products = append(products, chain.Product)
	}
	for {
		idle, err := e.awaitIdle(ctx, products...)
		if err != nil {
			return err
		}
		_, err = e.propose(ctx, journal.Command{Inventory: &wanted})
		if err == nil || ctx.Err() != nil || e.Journal.State().Plans == idle.Plans {
			return err
		}
	}
}

// awaitIdle returns a state in which none of the products has an open plan.
func (e InventoryEditor) awaitIdle(ctx context.Context, products ...string) (*journal.State, error) {
	for {
		changed, state := e.Journal.Changed(), e.Journal.State()
		busy := slices.IndexFunc(products, func(name string) bool { return state.Products[name] != nil && state.Products[name].Open != nil })
		if busy < 0 {
			return state, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			plan := state.Products[products[busy]].Open.Plan
			return nil, fmt.Errorf("plan %d (%s) of %s is still open", plan.ID, plan.Kind, plan.Product)
		}
	}
}

func (e InventoryEditor) awaitEnd(ctx context.Context, plan uint64) (journal.Entry, error) {
	for {
		changed := e.Journal.Changed()
		for _, entry := range slices.Backward(e.Journal.State().History) {
			if entry.Plan == plan {
				return entry, nil
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return journal.Entry{}, fmt.Errorf("plan %d (%s) is still open", plan, promote.Release)
		}
	}
}

func (e InventoryEditor) propose(ctx context.Context, c journal.Command) (plan uint64, err error) {
	c.At, c.Actor, c.Via = e.Now(), e.Actor, e.Via
	return e.Journal.Propose(ctx, c)
}
