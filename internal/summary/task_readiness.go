package summary

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// taskForObstacle returns the task of removing what would keep writes from resuming after the simulated host loss r.
func (s Situation) taskForObstacle(r promote.Rehearsal) Task {
	chain := s.Seen.Chain
	if r.Obstacle == promote.ObstacleWatchers {
		return commandTask("watchers", "Repair or move a watcher, so that a majority runs on other hosts, and check with %s.")
	}
	prompt := slices.DeleteFunc(slices.Clone(chain.Servers), func(s topology.Server) bool { return s.Delay > 0 })
	switch away := s.missingReplica(); {
	case s.Product.Open != nil, needsPlan(s.Verdict), s.Verdict.Action == topology.Wait, s.Seen.SnapshotPauses():
		return Task{} // the servers are about to change
	case away != "":
		return startServerTask(chain, away, "Until it is back, the product may not survive another failure.")
	case r.Obstacle == promote.ObstacleNoAcker && promote.LacksAloneAfter(chain):
		return Task{Needed: true, Command: "failoverd inventory", Text: "Writes stop when one of the two servers is lost. Add a third server, " +
			"or let the remaining one go on alone, unprotected: " + promote.AloneAfterAdvice + "."}
	case r.Obstacle == promote.ObstacleNoAcker && len(prompt) == 2 && len(chain.Servers) > 2:
		return commandTask("inventory", "A delayed replica never acknowledges. Add a server, or remove the delay in what %s prints, "+
			"and apply that.")
	}
	return commandTask("doctor "+chain.Product, "Repair that, or add a replica that can take over: %s lists what each one lacks.")
}

// serversAtFault reports whether the state of the MySQL servers would keep writes from resuming after the loss of some host.
func (s Situation) serversAtFault() bool {
	return slices.ContainsFunc(s.Readiness, func(r promote.Rehearsal) bool {
		return r.Obstacle == promote.ObstacleServers || r.Obstacle == promote.ObstacleNoAcker
	})
}

// taskToAllow advises ending the pause or observe mode, so that failoverd may act. why is a sentence before the command, or empty.
func (s Situation) taskToAllow(why string) (t Task) {
	chain := s.Seen.Chain
	if chain.Mode == topology.Auto {
		return s.taskToResume(why)
	}
	switch r := s.firstAccepted(promote.Request{Verb: promote.VerbModeAuto}); {
	case r == nil:
		t = commandTask("doctor "+chain.Product, "The servers are not fit for mode auto. See what they lack: %s.")
	case s.Backups.BarsAutoMode:
		t = commandTask("mode "+chain.Product+" auto --identity COPY", "To let failoverd act, show your copy of the backups' identity: %s.")
	default:
		t = requestTask(r, "To let failoverd act: %s.")
	}
	t.Text = strings.TrimSpace(why + " " + t.Text)
	return t
}

func (s Situation) taskToResume(why string) Task {
	t := requestTask(s.firstAccepted(promote.Request{Verb: promote.VerbResume}), "To end the pause: %s.")
	t.Text = strings.TrimSpace(why + " " + t.Text)
	return t
}
