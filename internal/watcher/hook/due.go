package hook

import (
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// promotion describes a failover or switchover to a hook.
type promotion struct {
	product       string
	kind          promote.Kind
	purpose       promote.Purpose
	siteRole      topology.SiteRole // what a switch of sites makes of this one
	plan, epoch   uint64
	reason, actor string
	from, to      string // the names of the old and the new master
	fromAt, toAt  string // their addresses, as host:port
}

// promotionOfPlan describes the product's running failover or switchover for a hook.
func promotionOfPlan(p journal.Product) promotion {
	plan := p.Open.Plan
	return promotion{product: plan.Product, kind: plan.Kind, plan: plan.ID, epoch: plan.Epoch, reason: plan.Why, actor: plan.Actor,
		from: plan.From, to: plan.Target, purpose: plan.Purpose}.withAddresses(p.Chain).betweenSites(p.Chain, plan.Far)
}

// promotionOfEntry returns the promotion that a history entry records. For a failed promotion, the epoch is the one that it would have
// started.
func promotionOfEntry(e journal.Entry, chain topology.Chain) promotion {
	out := promotion{product: e.Product, kind: promote.Kind(e.What), plan: e.Plan, epoch: e.Epoch, reason: e.Why, actor: e.Actor,
		from: e.From, to: e.To, purpose: e.Purpose}.withAddresses(chain).betweenSites(chain, e.Far)
	if !e.AboutSite() && (e.Result == journal.ResultRolledBack || e.Result == journal.ResultAborted) {
		out.epoch++
	}
	return out
}

// withAddresses returns p with the addresses of the old and the new master filled in from the chain.
func (p promotion) withAddresses(chain topology.Chain) promotion {
	for _, s := range chain.Servers {
		switch s.Name {
		case p.from:
			p.fromAt = s.Addr()
		case p.to:
			p.toAt = s.Addr()
		}
	}
	return p
}

// betweenSites returns a switch of sites as the promotion that it is to clients. far is the peer's master.
func (p promotion) betweenSites(chain topology.Chain, far string) promotion {
	if p.kind != promote.SiteChange {
		return p
	}
	master, _ := chain.At(topology.Master)
	p.kind, p.siteRole, p.fromAt, p.toAt = p.purpose.HookKind(p.kind), topology.SiteWriting, far, master.Addr()
	if p.purpose == promote.HandsOverSite {
		p.siteRole, p.fromAt, p.toAt = topology.SiteStandby, master.Addr(), far
	}
	return p
}

// environment returns the FAILOVERD_* environment variables that describe the promotion to a hook. moment says when the hook runs: before
// the promotion, after it, or on its failure.
func (p promotion) environment(moment journal.HookPoint) []string {
	reason := strings.ReplaceAll(p.reason, "\x00", "") // no variable can hold it
	if len(reason) > maxReasonBytes {
		reason = strings.ToValidUTF8(reason[:maxReasonBytes], "") + "…"
	}
	all := []string{
		"FAILOVERD_PRODUCT=" + p.product,
		"FAILOVERD_KIND=" + string(p.kind),
		"FAILOVERD_MOMENT=" + string(moment),
		"FAILOVERD_OLD_MASTER=" + p.fromAt,
		"FAILOVERD_NEW_MASTER=" + p.toAt,
		"FAILOVERD_EPOCH=" + strconv.FormatUint(p.epoch, 10),
		"FAILOVERD_REASON=" + reason,
		"FAILOVERD_ACTOR=" + p.actor,
		"FAILOVERD_PLAN=" + strconv.FormatUint(p.plan, 10),
	}
	if p.siteRole != "" {
		all = append(all, "FAILOVERD_SITE_ROLE="+string(p.siteRole))
	}
	return all
}

// maxReasonBytes limits FAILOVERD_REASON, because the kernel refuses environment variables that are too long.
const maxReasonBytes = 4 << 10

// dueHooks identifies hooks that must still run: their promotion (about), and whether they follow its success or its failure (moment).
type dueHooks struct {
	moment journal.HookPoint
	about  promotion
}

// findDueHooks returns the "after" and "failed" hooks that are not recorded as finished. It skips a promotion that has no record of its
// "before" hooks, because that promotion happened before hooks were configured.
func findDueHooks(s *journal.State) []dueHooks {
	var out []dueHooks
	for _, name := range s.Names() {
		p := s.Products[name]
		if _, accompanied := journal.FindHooks(p.Hooks, journal.Before); accompanied && p.Open != nil && isPublished(*p.Open) {
			if _, over := journal.FindHooks(p.Hooks, journal.After); !over {
				out = append(out, dueHooks{journal.After, promotionOfPlan(*p)})
			}
		}
	}
	for _, e := range s.History {
		p := s.Products[e.Product]
		if _, accompanied := journal.FindHooks(e.Hooks, journal.Before); !accompanied || p == nil {
			continue
		}
		_, after := journal.FindHooks(e.Hooks, journal.After)
		_, failed := journal.FindHooks(e.Hooks, journal.Failed)
		switch {
		case after || failed:
		case e.Result == journal.ResultDone, e.ChangedRole():
			out = append(out, dueHooks{journal.After, promotionOfEntry(e, p.Chain)})
		default: // one that was overtaken, too: its new master is dead
			out = append(out, dueHooks{journal.Failed, promotionOfEntry(e, p.Chain)})
		}
	}
	return out
}

// isPublished reports whether the new master of a promotion in progress is writable and in the published config.
func isPublished(open promote.Progress) bool {
	i := slices.IndexFunc(open.Plan.Steps, func(s promote.Step) bool { return s.Goal == promote.Published })
	return open.Opened() && i >= 0 && open.Next > i
}
