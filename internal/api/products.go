package api

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func (h *handler) status(ctx context.Context, c *call) (any, error) {
	wanted, err := filterOf(c.request.URL.Query())
	if err != nil {
		return nil, err
	}
	return statusOf(ctx, h.backend, h.desk, h.met, h.audience, h.now(), wanted), nil
}

// product returns the named product of the journal and its name.
func (h *handler) product(c *call) (string, *journal.Product, error) {
	name := c.request.PathValue("product")
	state := h.backend.State()
	p, ok := state.Products[name]
	if !ok {
		return "", nil, noProduct(name, state.Names())
	}
	return name, p, nil
}

func (h *handler) explain(ctx context.Context, c *call) (any, error) {
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	live, err := h.backend.Live(ctx, name, true)
	if err != nil {
		return nil, internalError(err)
	}
	e := Explanation{Product: name, Verdict: topology.Judge(live.Case), Waiting: live.Waiting, Underway: live.Underway,
		Fits: topology.Explain(live.Case), Views: live.Case.Views, Open: p.Open,
		Ackers: live.Case.Chain.Ackers, Acks: live.Case.Chain.AcksAtMaster(), NoFailover: live.Case.Digest().NoFailover()}
	e.MayAct, e.Why = live.Case.Chain.MayAct(live.Case.Now, e.Verdict.Action)
	e.Plan = promote.For(live.Case, e.Verdict)
	if e.MayAct && e.Plan != nil && p.Open == nil {
		// The state is our own copy, so the journal's own rule can be asked.
		state := h.backend.State()
		if err := state.Do(0, journal.Command{At: h.now(), Accept: e.Plan}); errors.Is(err, journal.ErrBraked) {
			e.MayAct, e.Why = false, err.Error()
		}
	}
	e.Stake = stake(live.Case)
	if h.backend.IsLeader() {
		e.Refill = h.desk.refills.stateOf(name, h.desk.copies(name, h.now()), h.now())
	}
	if wantsAPerson(e) {
		e.Override, e.Loss = override(live.Case, "")
	}
	assessment := live.Case.Digest()
	e.Fitness, e.Verdict = fitnessOf(assessment), assessment.Headline(e.Verdict, e.Waiting)
	if e.Views == nil {
		e.Views = []topology.View{}
	}
	if e.Ackers == nil {
		e.Ackers = []string{}
	}
	return e, nil
}

func (h *handler) doctor(ctx context.Context, c *call) (any, error) {
	_, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	return append([]Finding{}, h.backend.Examine(ctx, p.Chain)...), nil
}

func (h *handler) mode(ctx context.Context, c *call) (any, error) {
	var ask ModeRequest
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	if err := (order{epoch: ask.Epoch}).stale(p.Chain); err != nil {
		return nil, err
	}
	if ask.Mode != topology.Observe && ask.Mode != topology.Auto {
		return nil, badRequest("mode %q is not observe or auto", ask.Mode)
	}
	return h.commit(ctx, journal.Command{At: h.now(), Actor: c.actor, Via: c.via, Mode: &journal.SetMode{Product: name, Mode: ask.Mode}})
}

func (h *handler) pause(ctx context.Context, c *call) (any, error) {
	var ask PauseRequest
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	if err := (order{epoch: ask.Epoch}).stale(p.Chain); err != nil {
		return nil, err
	}
	if strings.TrimSpace(ask.Reason) == "" {
		return nil, badRequest("reason is missing: others must see why the product is paused")
	}
	pause := topology.Pause{Actor: c.actor, Reason: ask.Reason}
	if pause.Until, err = h.until(ask.For); err != nil {
		return nil, err
	}
	return h.commit(ctx, journal.Command{At: h.now(), Actor: c.actor, Via: c.via, Pause: &journal.SetPause{Product: name, Pause: &pause}})
}

// until is the end of what lasts so long, zero when that is not said.
func (h *handler) until(length string) (time.Time, error) {
	if length == "" {
		return time.Time{}, nil
	}
	d, err := time.ParseDuration(length)
	if err != nil || d <= 0 {
		return time.Time{}, badRequest("for: %q is not a duration such as 30m or 4h", length)
	}
	return h.now().Add(d).UTC().Truncate(time.Second), nil
}

func (h *handler) resume(ctx context.Context, c *call) (any, error) {
	if err := c.body(&struct{}{}); err != nil {
		return nil, err
	}
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	if p.Chain.Pause == nil {
		return Ack{OK: true}, nil
	}
	return h.commit(ctx, journal.Command{At: h.now(), Actor: c.actor, Via: c.via, Pause: &journal.SetPause{Product: name}})
}

func (h *handler) commit(ctx context.Context, c journal.Command) (any, error) {
	if _, err := h.backend.Propose(ctx, c); err != nil {
		return nil, err
	}
	return Ack{OK: true}, nil
}
