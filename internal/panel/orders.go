package panel

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// requestKind defines one kind of operator request for a product, such as switchover or pause. Each has its own form page.
type requestKind struct {
	// name is used in the URL, title is the button's label, and about describes the request.
	name, title, about string
	role               journal.Role
	// whyImpossible returns the reason why the request is impossible now, or "". It checks only what needs no dry run.
	whyImpossible func(product) string
	// servers lists the servers to choose from, and is nil for a request about the whole product. question is the label of that choice.
	servers  func(product) []api.Server
	question string
	// These select the form's other fields: a reason, a duration, a start time, and the product's name as a confirmation.
	reason, length, later, named bool
	// problem is true if a kind of problem is chosen.
	problem bool
	// loses is true if the request may lose data, provided that an admin accepts the loss.
	loses bool
	// plan sends a request that results in a plan, and also serves for dry runs. do sends a request that has no plan.
	plan func(context.Context, *api.Client, requestInput) (api.PlanReply, error)
	do   func(context.Context, *api.Client, requestInput) (receipt, error)
	// preview is the dry run of do, or nil. ofSession is true if the request is about a session that the form's link has named.
	preview   func(context.Context, *api.Client, requestInput) ([]string, error)
	ofSession bool
	// ends names what the request would end, or is nil. The form sends that back, and is refused if it has changed meanwhile.
	ends func(product) []string
}

// requestInput holds the values that the user entered in a request's form.
type requestInput struct {
	Product, Server, Reason, Length string // Length is a duration, such as "30m"
	Kind                            summary.ProblemKind
	// Name is the product's name as the user typed it to confirm. Time is the start time as typed.
	Name, Time     string
	Accept, DryRun bool // Accept is true if the user accepts data loss
	// Shorten is true if the request may end something earlier. Ends has the fingerprints of requestKind.ends when the form was loaded.
	Shorten bool
	Ends    []string
	// At is the parsed start time, or zero for now.
	At time.Time
	// Epoch and Plan are the chain's epoch and the ID of its running plan when the user loaded the form.
	Epoch, Plan uint64
	Session     uint64 // at Server
}

// requestKinds lists all operator requests that the panel offers, the most used first.
var requestKinds = []requestKind{
	{name: "switchover", title: "Switch over", role: journal.Operator, question: "Next master", reason: true, later: true, named: true,
		about: "Makes another server the master while the present one is alive. Writes pause for some tens of milliseconds, " +
			"and none is lost.",
		whyImpossible: against(promote.VerbSwitchover), servers: serversFor(promote.VerbSwitchover),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Switchover(ctx, a.Product, api.SwitchoverRequest{To: a.Server, Reason: a.Reason, DryRun: a.DryRun, At: a.At, Epoch: a.Epoch})
		}},
	{name: "cancel-switchover", title: "Cancel the switchover", role: journal.Operator,
		about:         "Removes the switchover that is scheduled.",
		whyImpossible: precondition("No switchover is scheduled.", func(p product) bool { return p.Scheduled != nil }),
		do: func(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
			return receiptf("The scheduled switchover was cancelled."), c.CancelSwitchover(ctx, a.Product)
		}},
	{name: "failover", title: "Fail over", role: journal.Admin, question: "Next master", reason: true, named: true, loses: true,
		about:         "Promotes a server although failoverd does not do so by itself, and cuts off the old master.",
		whyImpossible: against(promote.VerbFailover), servers: serversFor(promote.VerbFailover),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Failover(ctx, a.Product, api.FailoverRequest{To: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch,
				AcceptDataLoss: a.Accept, Overrides: a.Plan})
		}},
	{name: "rebuild", title: "Rebuild a server", role: journal.Operator, question: "Server whose data is replaced", reason: true,
		named: true, loses: true,
		about:         "Replaces all data of a broken or quarantined server by a clone of a healthy one. What only it has is saved first.",
		whyImpossible: against(promote.VerbRebuild), servers: serversFor(promote.VerbRebuild),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Rebuild(ctx, a.Product, api.RebuildRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch,
				AcceptDataLoss: a.Accept})
		}},
	{name: "dead", title: "Declare a server dead", role: journal.Admin, question: "Server that will not run again", reason: true, named: true,
		about:         "Tells failoverd that nobody has to wait for a server, because it does not run any more.",
		whyImpossible: against(promote.VerbMarkDead), servers: serversFor(promote.VerbMarkDead),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Dead(ctx, a.Product, api.DeadRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "maintenance", title: "Start maintenance", role: journal.Operator, question: "Server", reason: true, length: true,
		about:         "Takes a server out of rotation, so that you can work at it. The others go on.",
		whyImpossible: against(promote.VerbMaintenance), servers: serversFor(promote.VerbMaintenance),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Maintenance(ctx, a.Product, api.MaintenanceRequest{Server: a.Server, Reason: a.Reason, For: a.Length, DryRun: a.DryRun,
				Shorten: a.Shorten, Epoch: a.Epoch})
		}},
	{name: "end-maintenance", title: "End maintenance", role: journal.Operator, question: "Server",
		about:         "Lets a server come back into rotation, once it is confirmed to have no errant transactions.",
		whyImpossible: against(promote.VerbEndMaintenance), servers: serversFor(promote.VerbEndMaintenance), ends: maintenancesOf,
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Maintenance(ctx, a.Product, api.MaintenanceRequest{Server: a.Server, End: true, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "raise", title: "Change the candidate", role: journal.Operator, question: "Next candidate", reason: true,
		about:         "Lets a slave and the candidate change places. Writes go on.",
		whyImpossible: against(promote.VerbMakeCandidate), servers: serversFor(promote.VerbMakeCandidate),
		plan: func(ctx context.Context, c *api.Client, a requestInput) (api.PlanReply, error) {
			return c.Raise(ctx, a.Product, api.RaiseRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "kill", title: "End the session", role: journal.Operator, reason: true, ofSession: true, preview: previewKill,
		about:         "Ends a client's connection, which releases its locks. Its client gets an error.",
		whyImpossible: func(product) string { return "" },
		do: func(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
			s, err := c.Kill(ctx, a.Product, api.KillRequest{Server: a.Server, Session: a.Session, Reason: a.Reason})
			return receiptf("Session %d of %s@%s at %s was ended. It keeps its locks until MySQL has rolled it back. "+
				"After that, this page may show the problem for another 20 s.", s.ID, s.User, s.Host, a.Server), err
		}},
	{name: "purge-logs", title: "Purge binary logs", role: journal.Operator, preview: previewPurge, do: purgeLogs,
		about:         "Removes the binary logs that no server and no backup needs. Your own readers of the log are not asked.",
		whyImpossible: func(product) string { return "" }},
	{name: "ack", title: "Acknowledge a problem", role: journal.Operator, reason: true, length: true, problem: true,
		about:         "The problem pages nobody, and stays visible. It returns when it gets worse, or when the time is over.",
		whyImpossible: precondition("No problem is open.", func(p product) bool { return slices.ContainsFunc(p.Problems(), awaitsAck) }),
		do:            acknowledge},
	{name: "pause", title: "Pause", role: journal.Operator, reason: true, length: true,
		about:         "failoverd promotes nobody and leaves every server as it is. It only sees to it that writes do not wait.",
		whyImpossible: precondition("It is paused already.", func(p product) bool { return p.Pause == nil }),
		do:            pause},
	{name: "resume", title: "End the pause", role: journal.Operator,
		about:         "failoverd acts by itself again.",
		whyImpossible: precondition("It is not paused.", func(p product) bool { return p.Pause != nil }),
		do:            resume, ends: pauseOf},
	{name: "snapshot", title: "Take a snapshot", role: journal.Operator,
		about: "Asks the dump service for a backup of the whole server now.",
		whyImpossible: precondition("No dump service reports to the watchers.",
			func(p product) bool { return p.Backups != nil && !p.Backups.Away }),
		do: func(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
			reply, err := c.Snapshot(ctx, a.Product)
			r := receiptf("A snapshot was requested.")
			r.snapshot = reply.Order
			return r, err
		}},
	{name: "auto", title: "Let failoverd act", role: journal.Admin,
		about:         "failoverd fails over and repairs by itself.",
		whyImpossible: precondition("It acts already.", func(p product) bool { return p.Mode != topology.Auto }),
		do: func(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
			return receiptf("The mode was set to auto."), c.ChangeMode(ctx, a.Product, api.ModeRequest{Mode: topology.Auto, Epoch: a.Epoch})
		}},
	{name: "observe", title: "Only observe", role: journal.Admin, named: true,
		about:         "failoverd only watches and says what it would do. It does not fail over when the master dies.",
		whyImpossible: precondition("It only observes already.", func(p product) bool { return p.Mode != topology.Observe }),
		do: func(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
			return receiptf("The mode was set to observe."), c.ChangeMode(ctx, a.Product, api.ModeRequest{Mode: topology.Observe, Epoch: a.Epoch})
		}},
}

// precondition returns a check of a product. The check returns the message why if possible is false, and "" otherwise.
func precondition(why string, possible func(product) bool) func(product) string {
	return func(p product) string {
		if possible(p) {
			return ""
		}
		return why
	}
}

// against returns a check of a product, which gives the status's reason against a kind of request.
func against(verb promote.Verb) func(product) string {
	return func(p product) string { return p.Outlook().Against(verb) }
}

// serversFor returns a function that lists those servers of a product that a kind of request may name, sorted by seat.
func serversFor(verb promote.Verb) func(product) []api.Server {
	return func(p product) []api.Server {
		var out []api.Server
		for _, s := range sortedBySeat(p.Servers) {
			if s.Outlook().Fits(verb) {
				out = append(out, s)
			}
		}
		return out
	}
}

// requestButton is a button that leads to the form of an operator request.
type requestButton struct {
	Title, About, Address string
	// Not is the reason why the request is impossible, or empty if it is possible.
	Not string
}

// productButtons returns the request buttons of a product's page, split into possible and impossible ones.
func productButtons(v *pageRequest, p product) any {
	var can, cannot []requestButton
	for _, o := range requestKinds {
		if o.ofSession {
			continue
		}
		b := requestButton{Title: o.title, About: o.about, Address: productURL(p.Name, o.name), Not: o.whyImpossible(p)}
		if !v.person.May(o.role, p.Name) {
			b.Not = fmt.Sprintf("It takes the role %s. You are %s.", o.role, v.person.Role)
		}
		if b.Not == "" {
			can = append(can, b)
		} else {
			cannot = append(cannot, b)
		}
	}
	return struct {
		Can, Cannot []requestButton
		History     string
	}{can, cannot, "/history?product=" + url.QueryEscape(p.Name)}
}
