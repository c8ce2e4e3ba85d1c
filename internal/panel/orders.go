package panel

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// order defines one kind of operator request for a product, such as switchover or pause. Each has its own form page.
type order struct {
	// name stands in the address, title on the button; about says what it does.
	name, title, about string
	role               journal.Role
	// against says why it is not possible now, as far as that can be seen without a dry run.
	against func(product) string
	// servers are those to choose from, nil when the order is about the product. question asks for one of them.
	servers  func(product) []api.Server
	question string
	// What else the form asks for: a reason, for how long, when, and the product's name typed.
	reason, length, later, named bool
	// loses says that the order can go on where data is lost by it, when an admin accepts that.
	loses bool
	// plan has it planned, and done unless it is a dry run; do is for an order without a plan.
	plan func(context.Context, *api.Client, instruction) (api.PlanReply, error)
	do   func(context.Context, *api.Client, instruction) error
}

// instruction holds the values that the user entered in a request's form.
type instruction struct {
	Product, Server, Reason, Length string
	// Name is the product's name and Time the time, both as they were typed.
	Name, Time     string
	Accept, DryRun bool
	// At is when it is to be done, zero for now.
	At time.Time
	// Epoch and Plan are the chain's epoch and its open plan as the person saw them.
	Epoch, Plan uint64
}

// orders lists all operator requests that the panel offers, the most used first.
var orders = []order{
	{name: "switchover", title: "Switch over", role: journal.Operator, question: "Next master", reason: true, later: true, named: true,
		about:   "Makes another server the master while the present one is alive. Writes pause for some tens of milliseconds, and none is lost.",
		against: againstSwitchover, servers: heirs,
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Switchover(ctx, a.Product, api.SwitchoverRequest{To: a.Server, Reason: a.Reason, DryRun: a.DryRun, At: a.At, Epoch: a.Epoch})
		}},
	{name: "cancel-switchover", title: "Cancel the switchover", role: journal.Operator,
		about:   "Removes the switchover that is scheduled.",
		against: unless("No switchover is scheduled.", func(p product) bool { return p.Scheduled != nil }),
		do: func(ctx context.Context, c *api.Client, a instruction) error {
			return c.CancelSwitchover(ctx, a.Product)
		}},
	{name: "failover", title: "Fail over", role: journal.Admin, question: "Next master", reason: true, named: true, loses: true,
		about:   "Promotes a server although failoverd does not do so by itself, and cuts off the old master.",
		against: againstFailover, servers: heirs,
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Failover(ctx, a.Product, api.FailoverRequest{To: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch,
				AcceptDataLoss: a.Accept, Overrides: a.Plan})
		}},
	{name: "rebuild", title: "Rebuild a server", role: journal.Operator, question: "Server whose data is replaced", reason: true,
		named: true, loses: true,
		about:   "Replaces all data of a broken or quarantined server by a clone of a healthy one. What only it has is saved first.",
		against: unlessOne("No server is quarantined, out of rotation or broken.", needsData), servers: those(needsData),
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Rebuild(ctx, a.Product, api.RebuildRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch,
				AcceptDataLoss: a.Accept})
		}},
	{name: "dead", title: "Declare a server dead", role: journal.Admin, question: "Server that will not run again", reason: true, named: true,
		about:   "Tells failoverd that nobody has to wait for a server, because it does not run any more.",
		against: unlessOne("Every server but the master answers.", silentReplica), servers: those(silentReplica),
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Dead(ctx, a.Product, api.DeadRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "maintenance", title: "Start maintenance", role: journal.Operator, question: "Server", reason: true, length: true,
		about:   "Takes a server out of rotation, so that you can work at it. The others go on.",
		against: unlessOne("Every server is the master or in maintenance already.", replicaInRotation), servers: those(replicaInRotation),
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Maintenance(ctx, a.Product, api.MaintenanceRequest{Server: a.Server, Reason: a.Reason, For: a.Length, DryRun: a.DryRun,
				Epoch: a.Epoch})
		}},
	{name: "end-maintenance", title: "End maintenance", role: journal.Operator, question: "Server",
		about:   "Lets a server come back into rotation, once it is confirmed to have no errant transactions.",
		against: unlessOne("No server is in maintenance.", inMaintenance), servers: those(inMaintenance),
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Maintenance(ctx, a.Product, api.MaintenanceRequest{Server: a.Server, End: true, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "raise", title: "Change the candidate", role: journal.Operator, question: "Next candidate", reason: true,
		about:   "Lets a slave and the candidate change places. Writes go on.",
		against: againstRaise, servers: those(slaveInRotation),
		plan: func(ctx context.Context, c *api.Client, a instruction) (api.PlanReply, error) {
			return c.Raise(ctx, a.Product, api.RaiseRequest{Server: a.Server, Reason: a.Reason, DryRun: a.DryRun, Epoch: a.Epoch})
		}},
	{name: "pause", title: "Pause", role: journal.Operator, reason: true, length: true,
		about:   "failoverd promotes nobody and leaves every server as it is. It only sees to it that writes do not wait.",
		against: unless("It is paused already.", func(p product) bool { return p.Pause == nil }),
		do: func(ctx context.Context, c *api.Client, a instruction) error {
			return c.Pause(ctx, a.Product, api.PauseRequest{Reason: a.Reason, For: a.Length, Epoch: a.Epoch})
		}},
	{name: "resume", title: "End the pause", role: journal.Operator,
		about:   "failoverd acts by itself again.",
		against: unless("It is not paused.", func(p product) bool { return p.Pause != nil }),
		do:      func(ctx context.Context, c *api.Client, a instruction) error { return c.Resume(ctx, a.Product) }},
	{name: "snapshot", title: "Take a snapshot", role: journal.Operator,
		about:   "Asks the dump service for a backup of the whole server now.",
		against: unless("No dump service reports to the watchers.", func(p product) bool { return p.Copies != nil && !p.Copies.Away }),
		do: func(ctx context.Context, c *api.Client, a instruction) error {
			_, err := c.Snapshot(ctx, a.Product)
			return err
		}},
	{name: "auto", title: "Let failoverd act", role: journal.Admin,
		about:   "failoverd fails over and repairs by itself.",
		against: unless("It acts already.", func(p product) bool { return p.Mode != topology.Auto }),
		do: func(ctx context.Context, c *api.Client, a instruction) error {
			return c.ChangeMode(ctx, a.Product, api.ModeRequest{Mode: topology.Auto, Epoch: a.Epoch})
		}},
	{name: "observe", title: "Only observe", role: journal.Admin, named: true,
		about:   "failoverd only watches and says what it would do. It does not fail over when the master dies.",
		against: unless("It only observes already.", func(p product) bool { return p.Mode != topology.Observe }),
		do: func(ctx context.Context, c *api.Client, a instruction) error {
			return c.ChangeMode(ctx, a.Product, api.ModeRequest{Mode: topology.Observe, Epoch: a.Epoch})
		}},
}

// unless returns a check that gives the reason why if possible is false for a product, and "" otherwise.
func unless(why string, possible func(product) bool) func(product) string {
	return func(p product) string {
		if possible(p) {
			return ""
		}
		return why
	}
}

// unlessOne returns a check that gives the reason why if no server of a product fits, and "" otherwise.
func unlessOne(why string, fits func(api.Server) bool) func(product) string {
	return unless(why, func(p product) bool { return len(those(fits)(p)) > 0 })
}

// those returns a function that lists a product's servers that fit, sorted by seat.
func those(fits func(api.Server) bool) func(product) []api.Server {
	return func(p product) []api.Server {
		var out []api.Server
		for _, s := range inOrder(p.Servers) {
			if fits(s) {
				out = append(out, s)
			}
		}
		return out
	}
}

func heirs(p product) []api.Server {
	return those(func(s api.Server) bool { return s.Seat == topology.Candidate || s.Seat == topology.Slave })(p)
}

func replicaInRotation(s api.Server) bool {
	return s.Seat != topology.Master && s.Standing != topology.Maintenance
}

func inMaintenance(s api.Server) bool { return s.Standing == topology.Maintenance }

func slaveInRotation(s api.Server) bool {
	return s.Seat == topology.Slave && s.Standing == topology.In && s.Up
}

func silentReplica(s api.Server) bool { return s.Seat != topology.Master && !s.Up }

func needsData(s api.Server) bool {
	stopped := s.Facts != nil && s.Facts.Link != nil && s.Facts.Link.SQLError != ""
	return s.Seat != topology.Master && s.Up && (s.Standing == topology.Quarantined || s.Standing == topology.Out || stopped)
}

func masterOf(p product) api.Server {
	for _, s := range p.Servers {
		if s.Seat == topology.Master {
			return s
		}
	}
	return api.Server{}
}

func againstSwitchover(p product) string {
	master := masterOf(p)
	switch {
	case p.Open != nil && p.Open.Plan.Kind.Promotes():
		return fmt.Sprintf("A %s is under way.", planTitle(p.Open.Plan))
	case !master.Up:
		return fmt.Sprintf("Master %s does not take writes: use a failover.", master.Name)
	case p.Summarized().Writes.Answer == topology.No:
		return fmt.Sprintf("Master %s does not take writes.", master.Name)
	case len(heirs(p)) == 0:
		return "The chain has neither candidate nor slave."
	}
	return ""
}

func againstRaise(p product) string {
	if master := masterOf(p); !master.Up {
		return fmt.Sprintf("Master %s does not answer.", master.Name)
	}
	return unlessOne("No slave is in rotation.", slaveInRotation)(p)
}

func againstFailover(p product) string {
	master := masterOf(p)
	switch {
	case p.Open != nil && p.Open.Plan.Kind.Promotes() && p.Open.MayHaveOpened():
		return fmt.Sprintf("A %s is past its point of no return.", planTitle(p.Open.Plan))
	case p.Open != nil && p.Open.Plan.Kind.Promotes() && (p.Waiting == "" || p.Underway):
		return fmt.Sprintf("A %s is under way.", planTitle(p.Open.Plan))
	case p.writable() && p.Verdict.Action != topology.Failover && !p.Verdict.Row().AboutMaster:
		return fmt.Sprintf("Master %s takes writes: a switchover loses nothing and cuts off nobody.", master.Name)
	}
	return ""
}

// button is a button that leads to the form of an operator request.
type button struct {
	Title, About, Address string
	// Not says why the order is not possible, empty when it is.
	Not string
}

// buttons returns the request buttons of a product's page, split into possible and impossible ones.
func buttons(v *visit, p product) any {
	var can, cannot []button
	for _, o := range orders {
		b := button{Title: o.title, About: o.about, Address: productURL(p.Name, o.name), Not: o.against(p)}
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
		Can, Cannot []button
		History     string
	}{can, cannot, "/history?product=" + url.QueryEscape(p.Name)}
}
