package summary

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// nothingNow starts the text of a task that is not urgent.
const nothingNow = "Nothing now."

// firstAccepted returns the first request whose dry run passes now, or nil.
func (s Situation) firstAccepted(candidates ...promote.Request) *promote.Request {
	return promote.FirstAccepted(s.Seen.Case, s.Product.Open, candidates...)
}

// requestTask returns a task that tells the operator to run request r. The format's first argument is r's command, in quotes.
func requestTask(r *promote.Request, format string, args ...any) Task {
	t := commandTask(strings.TrimPrefix(r.Command(), "failoverd "), format, args...)
	t.Request = r
	return t
}

// needsPlan reports whether the verdict asks for a plan.
func needsPlan(v topology.Verdict) bool {
	return !slices.Contains([]topology.Action{topology.None, topology.Wait, topology.Alert}, v.Action)
}

// commandTask returns the task of running a command of failoverd. The format's first argument is that command, in quotes.
func commandTask(command, format string, args ...any) Task {
	command = "failoverd " + command
	return Task{Needed: true, Command: command, Text: fmt.Sprintf(format, append([]any{`"` + command + `"`}, args...)...)}
}

// taskForAlert returns what the operator has to do about an alert, which failoverd cannot repair itself.
func (e *examined) taskForAlert(v topology.Verdict) Task {
	product := e.Seen.Chain.Product
	if t := e.taskForVersion(v); t.Needed {
		return t
	}
	switch v.Rule {
	case topology.RuleMasterClosedByHand:
		t := Task{Needed: true, Command: "SET GLOBAL read_only = OFF"}
		t.Text = fmt.Sprintf("To open it now, run %q at %s. To keep it read-only: \"failoverd pause %s --reason TEXT\".",
			t.Command, e.Seen.Chain.Master(), product)
		return t
	case topology.RuleSiteFenced, topology.RuleNoSiteWrites, topology.RuleFeedBroken, topology.RuleSiteUnconfirmed:
		return e.taskForSite(v.Rule)
	case topology.RuleSiteExercise:
		if len(e.Seen.Peer.Answering()) == 0 {
			return Task{Text: fmt.Sprintf("Nothing now. When the tests are over, restore the link, and run \"failoverd peer rejoin %s\". If the "+
				"peer is "+
				"really lost, see docs/site-loss.md#rehearse-the-loss-of-a-site.", product)}
		}
		return Task{Text: fmt.Sprintf("Nothing now. When the tests are over: \"failoverd peer rejoin %s\".", product)}
	case topology.RulePeerWritten:
		return e.taskForLateWrites()
	case topology.RulePeerWritable:
		return commandTask("explain "+product, "Run SET GLOBAL read_only = ON at the peer's host that %s names, and find out what was "+
			"written there.")
	case topology.RuleServerMissing:
		return e.taskForMissing(v)
	case topology.RuleAccountRefused, topology.RuleMasterClosedToProbes:
		if e.Seen.LacksWriteProbes(v.Server) {
			return commandTask("doctor "+product, "Create the table at %[2]s, and let the probe account write to it: %[1]s has the SQL.", v.Server)
		}
		return commandTask("doctor "+product, "Let failoverd's account log in at %[2]s again: %[1]s has the SQL.", v.Server)
	case topology.RuleMasterUnfit:
		return commandTask("doctor "+product, "Give %[2]s the setting or the plugin that it lacks: %[1]s has the SQL.", v.Server)
	case topology.RuleFailoverSlow:
		return Task{Text: fmt.Sprintf("%s It passes when a large job has ended: %q lists what runs. If it lasts, %s needs faster disks or "+
			"processors.", nothingNow, "failoverd sessions "+product, v.Server)}
	case topology.RuleDurabilityWeak:
		server, _ := e.Seen.Chain.Server(v.Server)
		if u := e.Seen.WeakDurability(server); u != nil && topology.RequirementNamed(u.Requirement).Repair.Kind == topology.Manual {
			return taskToMend(product, v.Server, u)
		}
		return commandTask("doctor "+product+" --fix", "On a watcher, repair the settings: %s.")
	case topology.RuleCommitsStalled, topology.RuleWritesStalled, topology.RuleCommitsHanging:
		if v.Rule == topology.RuleCommitsHanging || v.Rule == topology.RuleWritesStalled && e.Seen.CommitsHang() != "" {
			return e.taskForHanging()
		}
		if v.Rule == topology.RuleWritesStalled && e.Seen.Overloaded() != "" {
			return e.taskForOverload()
		}
		if lock := e.Seen.ReadLock(); lock != "" && v.Rule == topology.RuleWritesStalled {
			if t := e.taskForReadLock(); t.Needed {
				return t
			}
			if awaited := e.Seen.ReadLockAwaits(); awaited != "" {
				return commandTask("explain "+product, "Wait, or end both sessions at %[4]s with KILL: %[2]s, and %[3]s. Writes to the tables "+
					"of the first wait until it ends. %[1]s has the details.", awaited, lock, e.Seen.Chain.Master())
			}
			return commandTask("explain "+product, "Wait for %[2]s at %[3]s, or end it there with KILL. %[1]s has the details.", lock,
				e.Seen.Chain.Master())
		}
		return e.taskForStall()
	case topology.RuleMasterDisputed:
		return e.taskForDispute(v)
	case topology.RuleServerQuarantined:
		if t := e.taskToRebuild(v.Server, v.Server+" is quarantined."); t.Needed {
			return t
		}
		return commandTask("explain "+product, "%[2]s needs a rebuild, from a sound server and while no other one is cloned. "+
			"%[1]s says what is missing.", v.Server)
	case topology.RuleServerUnfit:
		if e.Seen.WhyCorrupt(v.Server) != "" {
			return e.taskForCorruption(v.Server)
		}
		if u := e.Seen.Skipping(v.Server); u != nil { // a rebuild would leave the setting in place
			return taskToMend(product, v.Server, u)
		}
		if v.Server == e.Seen.Chain.Master() && e.Seen.MasterDoubted() {
			return commandTask("verify "+product, "Compare its data with the replicas': %s. If they differ, switch over, and rebuild %s.", v.Server)
		}
		if e.Seen.Untrusted(v.Server) == nil {
			break
		}
		if server, _ := e.Seen.Chain.Server(v.Server); e.awaitsComparison(v.Server) && server.Doubt.Relaxed {
			return comparesItself(product)
		}
		if e.awaitsComparison(v.Server) {
			return commandTask("verify "+product, "Compare the data with the master's: %s. A server that is equal is trusted again; "+
				"rebuild one that differs.")
		}
		if t := e.taskToRepair(v.Server); t.Needed {
			return t
		}
		why := fmt.Sprintf("The data of %s cannot be trusted: \"failoverd explain %s\" says why, and what else helps.", v.Server, product)
		if e.hasSurplus(v.Server) {
			why = fmt.Sprintf("What only %s has may be right: first save it, or copy it to the master. \"failoverd explain %s\" names it.",
				v.Server, product)
		}
		if t := e.taskToRebuild(v.Server, why); t.Needed {
			return t
		}
		if e.hasSurplus(v.Server) {
			return Task{Needed: true, Command: "failoverd explain " + product, Text: why}
		}
	case topology.RuleMasterDiffers:
		if d := e.Seen.Difference; d != nil && !d.FormerMaster && e.taskToRepair(d.Replicas...).Needed {
			return e.taskToRepair(d.Replicas...)
		}
		if t := e.taskToCopyMaster(); t.Needed {
			return t
		}
	case topology.RuleMasterUnlogged:
		if r := e.firstAccepted(promote.Request{Verb: promote.VerbRebuild, Server: v.Server}); r != nil {
			return requestTask(r, "When the load at the master has ended, replace the data of %[2]s: %[1]s.", v.Server)
		}
		return commandTask("explain "+product, "%[2]s must be rebuilt, and that is not possible yet: %[1]s.", v.Server)
	case topology.RuleReplicaBroken:
		if r := e.firstAccepted(promote.Request{Verb: promote.VerbRebuild, Server: v.Server}); r != nil {
			return requestTask(r, "Repair the cause of the applier's error at %[2]s, or replace its data: %[1]s.", v.Server)
		}
		return commandTask("explain "+product, "Repair the cause of the applier's error at %[2]s. %[1]s has the details.", v.Server)
	case topology.RuleReplicaStopped:
		t := Task{Needed: true, Command: "START REPLICA"}
		t.Text = fmt.Sprintf("To start replication now, run %q at %s.", t.Command, v.Server)
		if r := e.firstAccepted(promote.Request{Verb: promote.VerbMaintenance, Server: v.Server}); r != nil {
			t.Text += fmt.Sprintf(" For longer work: %q.", r.Command())
		}
		return t
	}
	if v.Row().AboutMaster { // its advice is about another server
		v.Server = ""
	}
	return commandTask("explain "+product, "%[2]s %[1]s has the details.", sentence(v.Advice(product)))
}

// taskToRepair returns the task of running the SQL that a comparison has made. Task.Needed is false unless that ends all differences of the
// servers.
func (s Situation) taskToRepair(servers ...string) Task {
	v := s.Product.Verification.Reported()
	for _, name := range servers {
		repairable := func(r journal.ComparedReplica) bool {
			return r.Server == name && r.Result == journal.DataDiffers && r.Repairable()
		}
		if v == nil || v.Epoch != s.Seen.Chain.Epoch || !slices.ContainsFunc(v.Replicas, repairable) {
			return Task{}
		}
	}
	if slices.ContainsFunc(servers, s.hasSurplus) {
		return commandTask("verify "+s.Seen.Chain.Product+" --last", "What only %[2]s has may be right. %[1]s prints the SQL that ends "+
			"the differences.", strings.Join(servers, ", "))
	}
	return commandTask("verify "+s.Seen.Chain.Product+" --last", "If the master is right, repair %[2]s with the SQL that %[1]s prints.",
		strings.Join(servers, ", "))
}

// hasSurplus reports whether the server is doubted for data that the master lacks.
func (s Situation) hasSurplus(name string) bool {
	server, _ := s.Seen.Chain.Server(name)
	return server.Doubt != nil && server.Doubt.Surplus
}

// describeUntrusted returns the sentence about a server whose data is doubted.
func (s Situation) describeUntrusted(name string) string {
	if s.hasSurplus(name) {
		return name + " may have data that the master lacks."
	}
	return "The data of " + name + " cannot be trusted."
}

// comparesItself is the remedy for a server whose comparison needs nobody.
func comparesItself(product string) Task {
	return Task{Text: fmt.Sprintf("Nothing. failoverd compares it while it replicates, and %q follows that.", "failoverd verify "+product)}
}

// awaitsComparison reports whether the server replicates, and a comparison can lift the doubt about its data. After a failover by consent
// that is so of all replicas, and no rebuild is accepted without a loss.
func (s Situation) awaitsComparison(name string) bool {
	server, _ := s.Seen.Chain.Server(name)
	facts, _ := s.Seen.Facts(name)
	if server.Doubt == nil || server.Doubt.Differs || facts == nil || facts.Link == nil || facts.Link.SQL != topology.On {
		return false
	}
	last := s.Product.Verification
	return last == nil || last.Began.Before(server.Doubt.Since) || server.Doubt.Relaxed // else one was tried, and did not settle it
}

// taskToRebuild returns the task of rebuilding a server, with why as its first sentence. Task.Needed is false if every rebuild would be
// refused.
func (s Situation) taskToRebuild(name, why string) Task {
	r := s.firstAccepted(promote.Request{Verb: promote.VerbRebuild, Server: name},
		promote.Request{Verb: promote.VerbRebuild, Server: name, AcceptLoss: true})
	switch cloning, _ := s.Seen.OtherClone(""); {
	case r == nil || cloning == name:
		return Task{}
	case !r.AcceptLoss:
		return requestTask(r, "%[2]s Save what only it has, and replace its data: %[1]s.", why)
	}
	return Task{Needed: true, Command: r.DryRun(), Request: r,
		Text: fmt.Sprintf("%s See what its rebuild puts at risk: %q. To go on: %q.", why, r.DryRun(), r.Command())}
}

// taskForMissing returns the task for a server that does not answer. It is not urgent while the chain would survive the loss of its master,
// and the server holds no write that the others may lack.
func (e *examined) taskForMissing(v topology.Verdict) Task {
	if e.mayHoldWrites(v.Server) {
		return startServerTask(e.Seen.Chain, v.Server, "Keep its disk: it may hold writes that no other server has.")
	}
	failed := e.failedRecently(v.Server)
	what := fmt.Sprintf("find out why %s does not answer", v.Server)
	if failed {
		what = fmt.Sprintf("find out why %s failed", v.Server)
	}
	if facts, _ := e.Seen.Facts(e.Seen.Chain.Master()); facts == nil && failed {
		return e.taskToWait()
	}
	if e.Seen.Silent(v.Server) && e.isGuardHeard(v.Server) {
		const command = "systemctl status mysql"
		return Task{Needed: true, Command: command, Text: fmt.Sprintf("The host of %s is up, so mysqld hangs or its port is closed. Check "+
			"the firewall there, and %q. If mysqld hangs, restart it.", v.Server, command)}
	}
	server, _ := e.Seen.Chain.Server(v.Server)
	protected, _ := e.Seen.Protection()
	if (protected || e.Seen.Chain.InForce().Durability != topology.SemiSync) && !e.serversAtFault() {
		return Task{Text: fmt.Sprintf(nothingNow+" Later, %s, and start it: it rejoins by itself. %s.", what, server.ReinitAdvice())}
	}
	return startServerTask(e.Seen.Chain, v.Server, "Until it is back, the product may not survive another failure. "+
		server.ReinitAdvice()+".")
}

// mayHoldWrites reports whether the named server failed as an unprotected master, and nobody has seen its last writes since.
func (e *examined) mayHoldWrites(name string) bool {
	return slices.ContainsFunc(e.recent, func(entry *journal.Entry) bool {
		return entry.FailedOver() && entry.From == name && wasUnprotected(entry) && e.past.rejoinEntry(entry) == nil &&
			e.past.savedAfter(entry) == nil
	})
}

// startServerTask returns the task of starting mysqld at the named server, with why as its last sentence.
func startServerTask(chain topology.Chain, name, why string) Task {
	server, _ := chain.Server(name)
	t := Task{Needed: true, Command: "systemctl start mysql"}
	t.Text = fmt.Sprintf("Start %s again, for example with %q on %s. %s", name, t.Command, server.Host, why)
	return t
}

// taskToMend gives the mend of a requirement that "failoverd doctor --fix" leaves to a person.
func taskToMend(product, server string, u *topology.Unmet) Task {
	return commandTask("explain "+product, "To change that at %[2]s: %[3]s. %[1]s has the details.", server, u.Mend)
}
