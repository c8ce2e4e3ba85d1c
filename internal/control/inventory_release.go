package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// serverRemoval lists the servers that an inventory change removes from one product.
type serverRemoval struct {
	product string
	whole   bool // true if the whole product is removed
	servers []string
	leaves  bool // true if a host leaves failoverd, and the servers stay in the inventory
}

// removalConcurrency limits for how many products semi-sync is switched off in parallel when servers are removed.
const removalConcurrency = 32

// removals returns, by product, the removed servers at which semi-sync must be switched off.
// It leaves out products that failoverd only observed, and servers that another entry of the inventory still uses.
func (c inventoryEdit) removals() []serverRemoval {
	staying := c.owners(func(product string, s topology.Server) bool { return !c.isNewOrMoved(product, s) })
	var out []serverRemoval
	for _, product := range c.Before.Names() {
		after, stays := c.After[product]
		d := serverRemoval{product: product, whole: !stays}
		for _, s := range c.Before.Products[product].Chain.Servers {
			_, kept := after.Server(s.Name)
			if _, shared := staying.other(serverOwner{product, s.Name}, canonicalAddr(s), s.UUID); !kept && !shared {
				d.servers = append(d.servers, s.Name)
			}
		}
		if len(d.servers) > 0 && c.isManaged(product) {
			out = append(out, d)
		}
	}
	return out
}

// removalNotes returns a note for each product, naming the removed servers at which semi-sync will be switched off.
func (c inventoryEdit) removalNotes() []string {
	var notes []string
	for _, d := range c.removals() {
		note := fmt.Sprintf("failoverd first switches semi-sync off at %s of %s", strings.Join(d.servers, ", "), d.product)
		if d.whole && c.Before.Products[d.product].Chain.Standby() {
			note += ": they stay read-only. failoverd forgets that this site must not write: if you add the product again, " +
				"run \"failoverd peer set\" with --standby before mode auto"
		} else if d.whole {
			note += ": writes go on, unprotected"
		} else {
			note += ": replication goes on until you stop it"
		}
		notes = append(notes, note)
	}
	return notes
}

// plan returns the plan that switches semi-sync off at the servers being removed, or nil if none is needed. It also returns the names of
// those servers. Both results leave out servers whose data is unrelated to the chain, because failoverd never changed them.
func (d serverRemoval) plan(c topology.Case, actor string) (*promote.Plan, []string) {
	servers := slices.DeleteFunc(slices.Clone(d.servers), c.Assess().Foreign)
	if d.whole {
		return promote.ForProductRelease(c, servers, actor), servers
	}
	return promote.ForRelease(c, servers, actor), servers
}

// previewManualSteps returns what an operator would still have to do at the servers that the change removes. It changes nothing.
func (s *Service) previewManualSteps(ctx context.Context, by requests.Caller, change inventoryEdit) (left []string, err error) {
	return forEachRemoval(change.removals(), func(d serverRemoval) ([]string, error) {
		live, err := s.watcher.Live(ctx, d.product, true)
		if err != nil {
			return nil, err
		}
		plan, servers := d.plan(live.Case, by.Actor)
		var done []promote.Note
		if plan != nil {
			done = make([]promote.Note, len(plan.Steps))
		}
		return promote.LeftAfterRelease(live.Case, servers, plan, done), nil
	})
}

// helpHalfRemoved is the advice after an interrupted removal of servers or products.
const helpHalfRemoved = `apply the same inventory again to finish it. To keep a product after all: "failoverd mode PRODUCT auto". ` +
	`To keep a server: "failoverd server maintenance PRODUCT SERVER --end"`

// applyInventory switches semi-sync off at the removed servers, then commits the inventory. left is the manual work at those servers.
// If a removal fails, the error is UnknownOutcome. Applying the same change again finishes it.
func (s *Service) applyInventory(ctx context.Context, by requests.Caller, change inventoryEdit) (left []string, err error) {
	departures, wanted := change.removals(), change.wanted
	if len(departures) == 0 {
		return nil, s.runner.Commit(ctx, by, journal.Command{Inventory: &wanted})
	}
	if deadline, bounded := ctx.Deadline(); bounded { // a caller that goes away must not leave it half done
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(context.WithoutCancel(ctx), deadline)
		defer cancel()
	}
	left, err = forEachRemoval(departures, func(d serverRemoval) ([]string, error) { return s.switchSemiSyncOff(ctx, by, d) })
	if err == nil {
		err = s.commitInventory(ctx, by, wanted)
	}
	if err != nil {
		return nil, &api.Error{Code: api.UnknownOutcome, Message: "the removal may not be finished: " + err.Error(), Help: helpHalfRemoved}
	}
	return left, nil
}

// forEachRemoval calls do for each product's removed servers, in parallel, and concatenates the results.
func forEachRemoval(departures []serverRemoval, do func(serverRemoval) ([]string, error)) ([]string, error) {
	left := make([][]string, len(departures))
	var all errgroup.Group
	all.SetLimit(removalConcurrency)
	for i, d := range departures {
		all.Go(func() (err error) {
			left[i], err = do(d)
			return err
		})
	}
	err := all.Wait()
	return slices.Concat(left...), err
}

// switchSemiSyncOff runs the plan that switches semi-sync off at the servers being removed (d), and waits for it. left is the manual work
// that remains. If the whole product is removed, it first sets mode observe, so that the repair rules do not switch semi-sync on again.
func (s *Service) switchSemiSyncOff(ctx context.Context, by requests.Caller, d serverRemoval) (left []string, err error) {
	if d.whole { // or the rules would switch semi-sync on again
		observe := journal.SetMode{Product: d.product, Mode: topology.Observe, Leaves: d.leaves}
		if err := s.runner.Commit(ctx, by, journal.Command{Mode: &observe}); err != nil {
			return nil, err
		}
	}
	for ctx.Err() == nil {
		if _, err := s.awaitIdle(ctx, d.product); err != nil {
			return nil, err
		}
		live, err := s.watcher.Live(ctx, d.product, true)
		if err != nil {
			return nil, err
		}
		plan, servers := d.plan(live.Case, by.Actor)
		if plan == nil {
			return promote.LeftAfterRelease(live.Case, servers, nil, nil), nil
		}
		if err := s.checkStillRemovable(d); err != nil {
			return nil, err
		}
		if plan.Via = by.Via; d.leaves {
			plan.Why = "a host leaves failoverd"
		}
		id, err := s.runner.Propose(ctx, by, journal.Command{Accept: plan})
		if errors.Is(err, journal.ErrStale) { // a repair came first
			continue
		}
		if err != nil {
			return nil, err
		}
		end, err := s.runner.AwaitPlanResult(ctx, id)
		if err != nil {
			return nil, err
		}
		if end.Result != journal.ResultDone && !d.whole { // for a failover, which may need these servers
			return nil, fmt.Errorf("plan %d of %s was %s", id, d.product, end.Outcome)
		}
		return promote.LeftAfterRelease(live.Case, servers, plan, end.Phases), nil
	}
	return nil, ctx.Err()
}

// checkStillRemovable returns an error if a server to be removed has become the master or an acker of a product that stays.
func (s *Service) checkStillRemovable(d serverRemoval) error {
	p, known := s.watcher.State().Products[d.product]
	for _, name := range d.servers {
		if known && !d.whole && (p.Chain.IsAcker(name) || p.Chain.Master() == name) {
			return fmt.Errorf("the writes of %s depend on %s by now", d.product, name)
		}
	}
	return nil
}

// commitInventory waits until the affected products have no plan in progress, then commits the inventory to the journal.
func (s *Service) commitInventory(ctx context.Context, by requests.Caller, wanted journal.SetInventory) error {
	products := slices.Clone(wanted.Remove)
	for _, chain := range wanted.Chains {
		products = append(products, chain.Product)
	}
	for {
		idle, err := s.awaitIdle(ctx, products...)
		if err != nil {
			return err
		}
		err = s.runner.Commit(ctx, by, journal.Command{Inventory: &wanted})
		if err == nil || ctx.Err() != nil || s.watcher.State().Plans == idle.Plans {
			return err
		}
	}
}

// awaitIdle waits until none of the products has a plan in progress, and returns the journal's state at that moment.
func (s *Service) awaitIdle(ctx context.Context, products ...string) (*journal.State, error) {
	for {
		changed, state := s.watcher.Changed(), s.watcher.State()
		busy := slices.IndexFunc(products, func(name string) bool { return state.Products[name] != nil && state.Products[name].Open != nil })
		if busy < 0 {
			return state, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			plan := state.Products[products[busy]].Open.Plan
			return nil, fmt.Errorf("plan %d (%s) of %s is still open", plan.ID, plan.Name(), plan.Product)
		}
	}
}
