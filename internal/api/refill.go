package api

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Refill is about a server that needs other data while no server can be copied.
type Refill struct {
	Server string `json:"server"`
	// Underway says that the dump service fills it from a copy in an object store at the moment.
	Underway bool `json:"underway,omitempty"`
	// Text says how far that is, or why it is not done and what helps.
	Text string `json:"text"`
}

const (
	// refillPatience is how long no server must have been there to copy before an older copy takes its place: a failover,
	// and most restarts, are over by then.
	refillPatience = 15 * time.Second
	// refillSilent is the silence after which a dump service is taken to do nothing about an order.
	refillSilent = dumpAway
)

// refills is what the leader remembers of the servers that are filled from copies. It starts empty with each process: a
// restore goes on where it was.
type refills struct {
	mu       sync.Mutex
	products map[string]*refill
}

type refill struct {
	// due is what was judged last; its Server is empty for nothing.
	due  topology.Refill
	uuid string
	// since is when a server could last be copied, or when this watcher began to look.
	since time.Time
	// ordered is when the dump service first got the order, zero while it is to have none.
	ordered time.Time
	addr    string
	told    wire.Refilling
	toldAt  time.Time
	failed  string // the last error of the leader's own part, which the log has once
}

// refillNext is what the leader does next for such a server.
type refillNext int

const (
	refillWait refillNext = iota
	refillPrepare
	refillOrder
	refillTakeIn
)

// next decides. promoting says that a promotion gets on, which goes first.
func (r *refill) next(copies *Copies, promoting bool, now time.Time) refillNext {
	able := copies != nil && !copies.Away && copies.Newest != nil
	switch {
	case promoting:
		return refillWait
	case r.told.Restored != "" && r.heard(now):
		return refillTakeIn
	case r.due.Server == "" || !able || now.Sub(r.since) < refillPatience:
		return refillWait
	case r.due.Against != "" && !r.due.Resumes:
		return refillWait
	case r.due.Prepare:
		return refillPrepare
	}
	return refillOrder
}

// heard says that the dump service spoke of a refill lately.
func (r *refill) heard(now time.Time) bool {
	return !r.toldAt.IsZero() && now.Sub(r.toldAt) < refillSilent
}

// state says how it is, nil when there is nothing to say.
func (r *refill) state(product string, copies *Copies, now time.Time) *Refill {
	server := r.due.Server
	if server == "" {
		return nil
	}
	say := func(format string, args ...any) *Refill {
		return &Refill{Server: server, Text: fmt.Sprintf(format, args...)}
	}
	byHand := fmt.Sprintf("\"failoverd rebuild %s %s --snapshot newest\" fills it from a machine that reaches a store", product, server)
	told := r.told
	if !r.heard(now) || told.Server != server {
		told = wire.Refilling{}
	}
	switch {
	case told.Restored != "":
		return say("%s was filled from snapshot %s and is taken in", server, told.Restored)
	case told.Phase != "":
		far := told.Phase
		if told.Total > 0 {
			far += fmt.Sprintf(", %d%%", min(100*told.Bytes/told.Total, 100))
		}
		return &Refill{Server: server, Underway: true, Text: fmt.Sprintf("%s is filled from a copy in an object store, since %s: %s", server, time.Duration(told.ForMs*1e6).Round(time.Second), far)}
	case r.due.Against != "":
		return say("%s is not filled from a copy in an object store: %s", server, r.due.Against)
	case copies == nil || copies.Away:
		return say("%s is empty and no server can be copied: %s. No dump service reports that could fill it from a copy in an object store: \"systemctl start failoverd-dump\" beside the dump slave, or %s", server, r.due.Why, byHand)
	case copies.Newest == nil:
		return say("%s is empty and no server can be copied: %s. The stores of the dump service hold no copy: bring a server of %s back, or %s", server, r.due.Why, product, byHand)
	case told.Failing != "":
		return say("%s was not filled from a copy in an object store, and it is tried again: %s", server, told.Failing)
	case !r.ordered.IsZero() && now.Sub(r.ordered) > refillSilent:
		return say("%s is empty and no server can be copied: %s. The dump service does not fill it, as one of an earlier release does not: upgrade that, or %s", server, r.due.Why, byHand)
	}
	return say("%s is empty and no server can be copied: %s. The dump service will fill it from a copy in an object store", server, r.due.Why)
}

// of returns what is remembered of a product. The caller holds the lock.
func (r *refills) of(product string) *refill {
	if r.products == nil {
		r.products = map[string]*refill{}
	}
	if r.products[product] == nil {
		r.products[product] = &refill{}
	}
	return r.products[product]
}

// judged notes what the chain is like, and returns a copy of all that is remembered.
func (r *refills) judged(product string, live Live, now time.Time) refill {
	var due topology.Refill
	uuid, addr, copyable := "", "", true
	if live.Verdict.Action != topology.None {
		p := live.Case.Digest()
		due, _ = p.Refill()
		donor, _ := p.Donor("")
		copyable = due.Server == "" && donor != ""
		if facts, _ := p.Facts(due.Server); facts != nil {
			server, _ := live.Case.Chain.Server(due.Server)
			uuid, addr = facts.UUID, server.Addr()
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.of(product)
	if one.since.IsZero() || copyable {
		one.since = now
	}
	if due.Server != one.due.Server {
		one.ordered = time.Time{}
	}
	one.due, one.uuid, one.addr = due, uuid, addr
	return *one
}

// isNew says whether the log lacks the error.
func (r *refills) isNew(product string, err error) bool {
	text := ""
	if err != nil {
		text = err.Error()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.of(product)
	before := one.failed
	one.failed = text
	return text != "" && text != before
}

// forget is for a watcher that does not lead: what it knew is old when it leads again.
func (r *refills) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.products = nil
}

// order gives the dump service the order, or takes it back.
func (r *refills) order(product string, give bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.of(product)
	switch {
	case !give:
		one.ordered = time.Time{}
	case one.ordered.IsZero():
		one.ordered = now
	}
}

// orderFor is what the dump service is to do, nil for nothing.
func (r *refills) orderFor(product string) *wire.Refill {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.of(product)
	if one.ordered.IsZero() || one.due.Server == "" {
		return nil
	}
	return &wire.Refill{Server: one.due.Server, Addr: one.addr, UUID: one.uuid, Resume: one.due.Against != ""}
}

func (r *refills) take(product string, told wire.Refilling, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.of(product)
	one.told, one.toldAt = told, now
}

func (r *refills) stateOf(product string, copies *Copies, now time.Time) *Refill {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.of(product).state(product, copies, now)
}

// refillAll looks after the servers that only a copy in an object store can fill, while this watcher leads.
func (h *handler) refillAll(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if !h.backend.IsLeader() {
			h.desk.refills.forget()
			continue
		}
		state := h.backend.State()
		for _, name := range state.Names() {
			if err := h.refill(ctx, name, state.Products[name]); ctx.Err() == nil && h.desk.refills.isNew(name, err) {
				h.logger.Warn("the order to fill a server from a copy does not get on", "product", name, "error", err)
			}
		}
	}
}

// refill takes the next step for a product. Its plans are failoverd's own.
func (h *handler) refill(ctx context.Context, name string, p *journal.Product) (err error) {
	open, live := p.Open, Live{Case: topology.Case{Chain: p.Chain}, Verdict: topology.Verdict{Action: topology.None}}
	if open != nil || !h.backend.Well(name) { // of many products, most are
		if live, err = h.backend.Live(ctx, name, false); err != nil {
			return nil // the product is gone
		}
	}
	now := h.now()
	one := h.desk.refills.judged(name, live, now)
	busy := ""
	if one.heard(now) && one.told.Phase != "" {
		busy = one.told.Server
	}
	h.backend.Refilling(name, busy)
	next := one.next(h.desk.copies(name, now), open != nil && open.Plan.Kind.Promotes() && live.Waiting == "", now)
	h.desk.refills.order(name, next == refillOrder, now)
	told, _ := live.Case.Chain.Server(one.told.Server)
	if next != refillPrepare && (next != refillTakeIn || told.Standing != topology.Quarantined) || open != nil {
		return nil
	}
	if live, err = h.backend.Live(ctx, name, true); err != nil {
		return err
	}
	plan := (*promote.Plan)(nil)
	if next == refillPrepare {
		due, found := live.Case.Digest().Refill()
		if !found || due.Server != one.due.Server || !due.Prepare || due.Against != "" {
			return nil
		}
		plan = promote.ForRefill(live.Case, due)
	} else {
		server, _ := live.Case.Chain.Server(one.told.Server)
		facts, _ := live.Case.Digest().Facts(one.told.Server)
		if server.Standing != topology.Quarantined || facts == nil || facts.UUID != one.told.UUID {
			return nil // it was taken in, or is another by now
		}
		plan, err = promote.ForRestored(live.Case, server.Name, one.told.Restored, "", "failoverd", "no server could be copied, and the dump service filled it")
		if err != nil {
			return err
		}
	}
	_, err = h.backend.Propose(ctx, journal.Command{At: now, Actor: "failoverd", Accept: plan})
	return err
}

// reportRefill takes what a dump service says of a server that it was ordered to fill.
func (h *handler) reportRefill(_ context.Context, c *call) (any, error) {
	var told wire.Refilling
	if err := c.body(&told); err != nil {
		return nil, err
	}
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	if _, ok := p.Chain.Server(told.Server); !ok {
		return nil, &Error{Code: Refused, Message: fmt.Sprintf("%s is no server of %s", told.Server, name)}
	}
	h.desk.refills.take(name, told, h.now())
	return Ack{OK: true}, nil
}
