package summary

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Agents is what the leader knows of failoverd's parts on the host of a server.
type Agents struct {
	// Enrolled is true if failoverd has set the host up, so that it has a guard and the drop-ins.
	Enrolled bool
	// GuardSilent is true if the guard has not reported for half a minute. RootDenied is true if it says that root cannot log in.
	GuardSilent, RootDenied bool
	// HeardAgo is the age of the guard's last report, nil without one. Exits has the latest of each process there.
	HeardAgo *time.Duration
	Exits    []Exit
}

// setUp is one server that answers, with all that its checks need.
type setUp struct {
	Agents
	facts, master *topology.Facts
	// mayLead is true if the server is the master or may be promoted. semiSync is true if the product's commits wait for an acker.
	mayLead, semiSync bool
}

// setUpChecks are those checks of the doctor whose failure spoils a failover or a clean stop, and that no other problem tells of. Each has
// the name of its row in topology.Requirements. A site that was set up by hand may do without guards and drop-ins.
var setUpChecks = []struct {
	name, text string
	fails      func(setUp) bool
}{
	{"root-login", "Root cannot log in at %s, so each stop of MySQL there is a kill.",
		func(s setUp) bool { return s.RootDenied }},
	{"stops-closed", "A stop of MySQL at %s would not be clean: it runs without failoverd's drop-in.",
		func(s setUp) bool { return s.Enrolled && !s.RootDenied && s.facts.LacksDropIn }},
	{"guard", "The guard of %s does not report.",
		func(s setUp) bool { return s.Enrolled && s.semiSync && s.GuardSilent }},
	{"event-scheduler", "Scheduled events would stop after a promotion of %s.",
		func(s setUp) bool {
			return s.mayLead && s.master != nil && s.master.Settings["event_scheduler"] == "ON" &&
				slices.Contains([]string{"OFF", "DISABLED"}, s.facts.Settings["event_scheduler"])
		}},
	{"binlog-instrument", "If the disk of %s got stuck, no failover would be automatic.",
		func(s setUp) bool { return s.facts.LogUncounted }},
}

func (e *examined) incompleteSetUps() (out []Problem) {
	chain := e.Seen.Chain
	if e.blind || chain.Mode != topology.Auto {
		return nil
	}
	master, _ := e.Seen.Facts(chain.Master())
	for _, server := range chain.Servers {
		facts, _ := e.Seen.Facts(server.Name)
		if facts == nil || !e.Seen.Up(server.Name) || server.Standing != topology.In {
			continue
		}
		s := setUp{Agents: e.Agents[server.Name], facts: facts, master: master, semiSync: chain.InForce().Durability == topology.SemiSync,
			mayLead: server.Seat != topology.Dump && server.Promote != topology.PromoteNever && server.Delay == 0}
		var texts, mends []string
		for _, check := range setUpChecks {
			if check.fails(s) {
				texts, mends = append(texts, fmt.Sprintf(check.text, server.Name)), append(mends, check.name)
			}
		}
		if len(texts) > 0 {
			out = append(out, Problem{Subject: server.Name, Level: AtRisk, Text: texts[0], Detail: strings.Join(texts[1:], " "),
				Grade: len(texts) - 1, Remedy: commandTask("doctor "+chain.Product, "%s has the repair, under %s.", strings.Join(mends, " and "))})
		}
	}
	return out
}

// blockedConnections finds one problem for all new connections that a failover would need, and that fail.
func (e *examined) blockedConnections() []Problem {
	if len(e.Blocked) == 0 || e.blind || e.moving {
		return nil
	}
	first := e.Blocked[0]
	p := Problem{Level: AtRisk, Text: e.sentence(first.String()), Detail: first.Error, Grade: len(e.Blocked) - 1,
		Remedy: commandTask("explain "+e.Seen.Chain.Product, "Open port %[2]d of %[3]s for %[4]s, in every firewall between them. Hosts need "+
			"MySQL's port and the watchers' two. Within a minute, %[1]s shows the result.", first.Port, first.To, first.From)}
	if slices.ContainsFunc(e.Readiness, func(r promote.Rehearsal) bool { return r.Obstacle == promote.ObstacleNetwork }) {
		p.Level, p.Text = NeedsYou, "A failover may not work: "+sentence(first.String())
	}
	var others []string
	for _, b := range e.Blocked[1:] {
		others = append(others, fmt.Sprintf("%s to %s:%d", b.From, b.To, b.Port))
	}
	if len(others) > 0 {
		p.Detail += "; also blocked: " + printable.List(others, 11)
	}
	// At the master the application feels it too.
	if !slices.ContainsFunc(e.Blocked, func(b topology.Blocked) bool {
		return b.Service != topology.ServiceMySQL || b.To != e.Seen.Chain.Master()
	}) && len(e.applicationFails()) > 0 {
		p.Cause = ApplicationFails
	}
	return []Problem{p}
}
