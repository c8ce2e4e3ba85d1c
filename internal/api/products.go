package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func (h *handler) status(ctx context.Context, c *call) (any, error) {
	wanted, err := filterOf(c.request.URL.Query())
	if err != nil {
		return nil, err
	}
	return statusOf(ctx, h.backend, h.control.DumpServices, h.met, h.control.WebServers, h.now(), wanted), nil
}

// product returns the named product of the journal and its name.
func (h *handler) product(c *call) (string, *journal.Product, error) {
	p, err := h.control.Product(c.product())
	return c.product(), p, err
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
		if err := h.backend.State().Braked(*e.Plan, h.now()); err != nil {
			e.MayAct, e.Why = false, err.Error()
		}
	}
	e.Stake = stake(live.Case)
	if h.backend.IsLeader() {
		e.Refill = h.control.DumpServices.Refill(live, h.now())
	}
	if wantsAPerson(e) {
		e.Override, e.Loss = control.Override(live.Case, "")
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

// wantsAPerson says whether the master is lost and failoverd does not act or waits for a server.
func wantsAPerson(e Explanation) bool {
	switch e.Verdict.Rule {
	case "master-missing-data", "master-dead-no-target", "master-dead-far-behind", "master-held-down", "master-below-high-water":
		return true
	}
	return e.Verdict.Action == topology.Failover && (!e.MayAct || e.Waiting != "")
}

func (h *handler) doctor(ctx context.Context, c *call) (any, error) {
	_, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	found, _ := h.backend.Examine(ctx, p.Chain)
	return append([]Finding{}, found...), nil
}

func (h *handler) commit(ctx context.Context, c journal.Command) (any, error) {
	if _, err := h.backend.Propose(ctx, c); err != nil {
		return nil, err
	}
	return Ack{OK: true}, nil
}
