package summary

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// HostCopy is a machine that calls with the certificate of a host, and is refused.
type HostCopy struct {
	Of, Address string
	// Proved is false while it may be the host itself, with a new address.
	Proved bool
}

func (in Installation) copiedHosts() (out []Problem) {
	for _, c := range in.Copies {
		p := Problem{Subject: c.Of + "@" + c.Address, Level: AtRisk,
			Text:   fmt.Sprintf("A copy of %s runs at %s. The watchers refuse it.", c.Of, c.Address),
			Remedy: commandTask("leave --copy", "As root on the copy at %[2]s, detach it with %[1]s, or power it off.", c.Address)}
		if !c.Proved {
			p.Level = NeedsYou
			p.Text = fmt.Sprintf("%s is silent, and a machine at %s has its certificate. The watchers refuse it.", c.Of, c.Address)
			p.Remedy = commandTask("leave --copy", "If it is a copy, run %s there. If %[2]s has a new address, enroll it again with a token of "+
				"\"failoverd token create --replace %[2]s\".", c.Of)
		}
		out = append(out, p)
	}
	return out
}

// protectionEnded is what "failoverd leave" leaves: no failover, or a master that waits for no acker, and no rule will change that.
func (e *examined) protectionEnded() []Problem {
	chain := e.Seen.Chain
	alone := chain.InForce().Durability == topology.SemiSync && chain.Alone()
	if chain.Mode == topology.Auto || !alone && !e.Product.Left {
		return nil
	}
	p := Problem{Level: NeedsYou, Remedy: e.taskToAllow(""), Text: "Failover has ended: a host has left failoverd, and the mode is observe."}
	if alone {
		p.Text = fmt.Sprintf("Failover and semi-sync have ended: the mode is %s, and %s waits for no replica.", chain.Mode, chain.Master())
	}
	for _, entry := range slices.Backward(e.Past) {
		if entry.What == string(promote.Release) {
			p.Since, p.Detail = entry.At, "by "+entry.Actor+": "+entry.Why
		} else if entry.Observes() && e.Product.Left { // no server answered, so there was no plan
			p.Since, p.Detail = entry.At, "by "+entry.Actor
		}
		if !p.Since.IsZero() || entry.Observes() {
			break
		}
	}
	return []Problem{p}
}
