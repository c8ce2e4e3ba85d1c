package summary

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Versions describes an upgrade in progress: which MySQL series runs where, whether it can be rolled back, and the next step. It is empty
// if all servers run the same series.
func Versions(p *topology.Assessment) string {
	mix := p.VersionMix()
	if mix == "" {
		return ""
	}
	parts := []string{mix}
	var unknown []string
	for _, s := range p.Chain.Servers {
		if p.IsFallback(s.Name) {
			parts = append(parts, describeWayBack(p, s))
		}
		if p.Up(s.Name) && !p.LoginsKnown(s.Name) {
			unknown = append(unknown, s.Name)
		}
	}
	if len(unknown) > 0 {
		parts = append(parts, fmt.Sprintf("Which accounts can log in is unknown at %s: see \"failoverd doctor %s\"",
			strings.Join(unknown, ", "), p.Chain.Product))
	}
	return strings.Join(append(parts, "Next: "+nextUpgradeStep(p)), ". ")
}

// describeWayBack says whether an upgrade can be rolled back by a switchover to s, a replica of the older MySQL series.
func describeWayBack(p *topology.Assessment, s topology.Server) string {
	back := promote.FirstAccepted(p.Case, nil, promote.Request{Verb: promote.VerbSwitchover, Server: s.Name})
	age, known := p.DataAge(s.Name)
	switch {
	case p.FallbackError(s.Name) != "":
		return "The way back has ended at " + s.Name
	case s.Seat == topology.Dump || s.Promote == topology.PromoteNever:
		return s.Name + " is no way back, for it is never promoted"
	case back == nil || !known:
		return s.Name + " is no way back at the moment"
	}
	return fmt.Sprintf("Way back: %s, %s behind: %q", s.Name, age.Std().Round(time.Second), back.Command())
}

// nextUpgradeStep advises the next step of a MySQL upgrade: the replicas with the fewest duties first, then a switchover, and the last
// server of the older series at the end.
func nextUpgradeStep(p *topology.Assessment) string {
	if i := slices.IndexFunc(p.Chain.Servers, func(s topology.Server) bool { return s.Standing == topology.Maintenance }); i >= 0 {
		name := p.Chain.Servers[i].Name
		end := promote.Request{Verb: promote.VerbEndMaintenance, Product: p.Chain.Product, Server: name}
		if p.AwaitsUpgrade(name) {
			return fmt.Sprintf("upgrade MySQL at %s, then run %q", name, end.Command())
		}
		return fmt.Sprintf("end the maintenance of %s: %q", name, end.Command())
	}
	for _, s := range p.Chain.Servers { // it could not acknowledge in place of a server that is upgraded
		switch facts, _ := p.Facts(s.Name); {
		case !p.Up(s.Name) || s.Seat == topology.Master || facts == nil || facts.Link == nil || facts.Link.SQLError == "":
		case p.IsFallback(s.Name):
			return describeUpgradeOf(p, s)
		default:
			return fmt.Sprintf("repair the applier of %s: see \"failoverd explain %s\"", s.Name, p.Chain.Product)
		}
	}
	for _, seat := range []topology.Seat{topology.Dump, topology.Slave, topology.Candidate} {
		for _, s := range p.Chain.Servers {
			if s.Seat == seat && p.AwaitsUpgrade(s.Name) {
				return describeUpgradeOf(p, s)
			}
		}
	}
	if r := promote.FirstAccepted(p.Case, nil, promote.Request{Verb: promote.VerbSwitchover}); r != nil {
		return fmt.Sprintf("switch over to the new series: %q", r.Command())
	}
	return fmt.Sprintf("switch over to the new series, which is not possible yet: see \"failoverd doctor %s\"", p.Chain.Product)
}

// describeUpgradeOf returns the advice to upgrade MySQL at s, with a warning if that makes a rollback impossible.
func describeUpgradeOf(p *topology.Assessment, s topology.Server) string {
	text := "upgrade MySQL at " + s.Name
	another := slices.ContainsFunc(p.Chain.Servers, func(o topology.Server) bool { return o.Name != s.Name && p.IsFallback(o.Name) })
	if p.IsFallback(s.Name) && p.FallbackError(s.Name) == "" && !another && s.Seat != topology.Dump {
		text += ", which ends the way back"
	}
	if r := promote.FirstAccepted(p.Case, nil, promote.Request{Verb: promote.VerbMaintenance, Server: s.Name}); r != nil {
		text += fmt.Sprintf(". Begin with %q", r.Command())
	}
	return text
}

// taskForVersion returns the task for an alert that the server's MySQL version causes, or that a rebuild cannot fix because of that
// version.
func (s Situation) taskForVersion(v topology.Verdict) Task {
	p, name := s.Seen, v.Server
	status := "status " + p.Chain.Product
	rebuilds := v.Rule == topology.RuleServerQuarantined || v.Rule == topology.RuleReplicaBroken || v.Rule == topology.RuleMasterUnlogged ||
		v.Rule == topology.RuleServerUnfit && p.Untrusted(name) != nil
	switch {
	case v.Rule == topology.RuleReplicaBroken && p.FallbackError(name) != "":
		return commandTask(status, "The way back has ended: %[2]s cannot apply what the master wrote. Upgrade MySQL there; it then "+
			"goes on by itself. Check with %[1]s.", name)
	case v.Rule == topology.RuleReplicaBroken && p.Older(p.Chain.Master(), name):
		return s.taskForUpgradedReplica(name)
	case rebuilds && p.NoDonorOfItsVersion(name) != "":
		return commandTask(status, "%[2]s. Then %[1]s says what is left to do.", p.NoDonorOfItsVersion(name))
	case v.Rule == topology.RuleServerUnfit && p.Fails(name, topology.ReqLogins):
		return commandTask("doctor "+p.Chain.Product, "%[2]s See what repairs that: %[1]s.", sentence(p.LockedOutBy(name)))
	case v.Rule == topology.RuleServerUnfit && p.IsFallback(name) && p.Untrusted(name) == nil:
		return commandTask(status, "Writes are not protected while %[2]s acknowledges them with its older MySQL. Upgrade it, go back "+
			"to it, or bring a newer replica into rotation. %[1]s names the commands.", name)
	}
	return Task{}
}

// taskForUpgradedReplica returns the task for a replica of a newer series than the master whose applier has stopped. Task.Needed is false
// if the general task for a stopped applier will do.
func (s Situation) taskForUpgradedReplica(name string) Task {
	status := "status " + s.Seen.Chain.Product
	facts, _ := s.Seen.Facts(name)
	noPlugin := facts != nil && facts.Link != nil && facts.Link.NoPlugin
	switch {
	case noPlugin && mysqlversion.Parse(facts.Version).HasNativePassword():
		return commandTask(status, "%[2]s lacks a plugin that the master uses. For mysql_native_password, put mysql_native_password = "+
			"ON into its my.cnf and restart MySQL there. It then goes on by itself: check with %[1]s.", name)
	case noPlugin:
		return commandTask(status, "%[2]s lacks a plugin that the master uses, and its MySQL has no mysql_native_password. At the "+
			"master, drop such an "+
			"account, and create it again with caching_sha2_password and its grants. Then skip each of its old statements at which %[2]s stops: "+
			`there, run "SET GTID_NEXT = '<GTID of the error>'; BEGIN; COMMIT; SET GTID_NEXT = AUTOMATIC; START REPLICA". `+
			"Check with %[1]s.", name)
	case s.Seen.NoDonorOfItsVersion(name) != "":
		return commandTask(status, "Repair the cause of the applier's error at %[2]s: no server in rotation can be cloned into its newer MySQL. "+
			"Check with %[1]s.", name)
	}
	return Task{}
}
