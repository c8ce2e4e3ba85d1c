package summary

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// taskForReadiness advises what to change so that the product survives the loss of one more host. The task is empty if it would survive
// already, or if that is unknown.
func (s Situation) taskForReadiness() Task {
	var later Task
	for _, r := range s.Readiness {
		t := s.taskForObstacle(r)
		t.Chosen = r.Obstacle == promote.ObstacleMode || r.Obstacle == promote.ObstaclePause ||
			r.Obstacle == promote.ObstacleBrake && s.BrakedBy != ""
		if t.Needed && !t.Chosen {
			return t
		}
		if later.Text == "" {
			later = t
		}
	}
	return later
}

// taskForObstacle returns the task of removing what would keep writes from resuming after the simulated host loss r.
func (s Situation) taskForObstacle(r promote.Rehearsal) Task {
	chain := s.Seen.Chain
	why := fmt.Sprintf("If the host of %s were lost now, writes would not return by themselves: %s.", r.Server, r.Why)
	switch r.Obstacle {
	case promote.ObstacleMode, promote.ObstaclePause:
		return s.taskToAllow(fmt.Sprintf("No failover is automatic: %s.", r.Why))
	case promote.ObstacleBrake:
		return s.taskForBrake()
	case promote.ObstacleHoldDown:
		return Task{Text: fmt.Sprintf("Note that %s.", r.Why)}
	case promote.ObstacleWatchers:
		if s.Voters > 0 && s.Voters < EnoughWatchers {
			return s.taskForFewWatchers()
		}
		return commandTask("watchers", "%[2]s Repair or move that watcher, and check with %[1]s.", why)
	case "":
		return Task{}
	}
	prompt := slices.DeleteFunc(slices.Clone(chain.Servers), func(s topology.Server) bool { return s.Delay > 0 })
	switch away := s.missingReplica(); {
	case s.Product.Open != nil || needsPlan(s.Verdict) || s.Verdict.Action == topology.Wait: // the servers are about to change
		return Task{}
	case away != "":
		return startServerTask(chain, away, "Until it is back, the product may not survive another failure.")
	case r.Obstacle == promote.ObstacleNoAcker && promote.LacksAloneAfter(chain):
		return Task{Needed: true, Command: "failoverd inventory", Text: "Writes stop when one of the two servers is lost. Add a third server, " +
			"or let the remaining one go on alone, unprotected: " + promote.AloneAfterAdvice + "."}
	case r.Obstacle == promote.ObstacleNoAcker && len(prompt) == 2 && len(chain.Servers) > 2:
		return commandTask("inventory", "%[2]s A delayed replica never acknowledges. Add a server, or remove the delay in what %[1]s prints, "+
			"and apply that.", why)
	}
	return commandTask("doctor "+chain.Product, "%[2]s Find the cause: %[1]s.", why)
}

// serversAtFault reports whether the state of the MySQL servers would keep writes from resuming after the loss of some host.
func (s Situation) serversAtFault() bool {
	return slices.ContainsFunc(s.Readiness, func(r promote.Rehearsal) bool {
		return r.Obstacle == promote.ObstacleServers || r.Obstacle == promote.ObstacleNoAcker
	})
}

// taskToAllow advises ending the pause or observe mode, so that failoverd may act. why is the sentence before the command.
func (s Situation) taskToAllow(why string) Task {
	chain := s.Seen.Chain
	if chain.Mode == topology.Auto {
		return requestTask(s.firstAccepted(promote.Request{Verb: promote.VerbResume}), "%[2]s To end the pause: %[1]s.", why)
	}
	if r := s.firstAccepted(promote.Request{Verb: promote.VerbModeAuto}); r != nil {
		return requestTask(r, "%[2]s To let failoverd act: %[1]s.", why)
	}
	return commandTask("doctor "+chain.Product, "%[2]s The servers are not fit for mode auto. See what they lack: %[1]s.", why)
}

// taskForBrake returns the task of releasing the global brake, which blocks automatic failovers.
func (s Situation) taskForBrake() Task {
	if s.BrakedBy != "" {
		return requestTask(s.firstAccepted(promote.Request{Verb: promote.VerbBrakeWatch}),
			"No failover is automatic: %[2]s has put the global brake on. To release it: %[1]s.", s.BrakedBy)
	}
	return requestTask(s.firstAccepted(promote.Request{Verb: promote.VerbBrakeOff}),
		"No failover is automatic: many products failed over at once, "+
			"so the global brake holds. If the watchers are not at fault: %s.")
}

// taskForFewWatchers returns the task of adding watchers until the cluster survives the loss of one.
func (s Situation) taskForFewWatchers() Task {
	has := "is only one watcher"
	if s.Voters > 1 {
		has = fmt.Sprintf("are only %d watchers", s.Voters)
	}
	return commandTask("watchers", "There %[2]s, and no failover is possible after the loss of one. "+
		"Add watchers on other hosts until %[1]s lists %[3]d.", has, EnoughWatchers)
}

// Backups is what the leader knows of a product's backups.
type Backups struct {
	State BackupState
	// Server is the server on whose host the dump service (the backup daemon) runs.
	Server string
}

// BackupState says what is wrong with a product's backups.
type BackupState int

// The states of a product's backups. The dump service is the backup daemon.
const (
	BackupsNoFault    BackupState = iota // they work, or the leader is too new to have heard
	BackupsFailing                       // the dump service is away, reports a failure or is behind
	BackupsNoService                     // no dump service reports
	BackupsNoSnapshot                    // the dump service works, and the stores hold no snapshot
)

// taskForBackups returns the task for backups that fail or are missing.
func (s Situation) taskForBackups() Task {
	switch s.Backups.State {
	case BackupsFailing:
		const command = "journalctl -u failoverd-dump"
		return Task{Needed: true, Command: command,
			Text: fmt.Sprintf("The backups fail or are behind. Find the cause with %q beside %s.", command, s.Backups.Server)}
	case BackupsNoSnapshot:
		return commandTask("backup now "+s.Seen.Chain.Product, "There is no backup yet. Take the first one: %s.")
	case BackupsNoService:
		const command = "systemctl status failoverd-dump"
		where := "a replica"
		if dump, has := s.Seen.Chain.At(topology.Dump); has {
			where = dump.Name
		}
		return Task{Needed: true, Command: command,
			Text: fmt.Sprintf("No backups are taken: no dump service reports. Set one up beside %s, or check it there with %q.", where, command)}
	}
	return Task{}
}
