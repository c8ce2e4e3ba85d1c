package promote

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

// demand is what a switchover asks of a target that is not known to be equal to the master.
type demand int

const (
	equalOnly   demand = iota // it is refused
	newSettings               // its data must be equal, and its settings are meant to be others
	asItIs                    // a person has accepted all differences
)

// against returns the reasons for which a switchover with this demand does not go to target.
func (d demand) against(p *topology.Assessment, target string) (reasons []string) {
	disparity := p.Disparity(target)
	if disparity.Data != "" && (d == equalOnly || d == newSettings) {
		reasons = append(reasons, unprovedRefusal(p, disparity.Data))
	}
	if len(disparity.Settings) > 0 && d == equalOnly {
		reasons = append(reasons, SettingsRefusal(p.Chain.Product, target, disparity.Settings))
	}
	return reasons
}

// unprovedRefusal adds the way on to why, the reason for which a server may have other data than the master.
func unprovedRefusal(p *topology.Assessment, why string) string {
	if master, _ := p.Chain.At(topology.Master); master.CascadesAlone { // no comparison would hold
		return fmt.Sprintf("%s, so data may be lost. To change that: %s", why, topology.RequirementNamed(topology.ReqForeignKeys).Mend)
	}
	return fmt.Sprintf("%s, so data may be lost: \"failoverd verify %s\" compares them, and says what to do", why, p.Chain.Product)
}

// SettingsRefusal is the reason against a planned change to a server that is unlike the master in these variables.
func SettingsRefusal(product, target string, unlike []topology.Unlike) string {
	return fmt.Sprintf("%s. \"failoverd doctor %s\" has the repair", topology.DescribeSettings(target, unlike), product)
}

// againstSite is against for a planned switch of sites. The standby has what the writing site's replicas have.
func (d demand) againstSite(p *topology.Assessment) (reasons []string) {
	if d == asItIs {
		return nil
	}
	if where := p.OnlyAtMaster(); where != "" && !p.Chain.Standby() {
		reasons = append(reasons, unprovedRefusal(p, fmt.Sprintf("%s has other data than its replicas%s", p.Chain.Master(), where)))
	}
	if master, _ := p.Chain.At(topology.Master); master.CascadesAlone && !p.Chain.Standby() {
		reasons = append(reasons, unprovedRefusal(p, "the standby may lack rows that a REPLACE has kept at "+master.Name))
	}
	if next, unlike := p.UnlikeThePeer(); len(unlike) > 0 {
		reasons = append(reasons, topology.DescribeSettings(next, unlike)+". Set the same values at each server of its site")
	}
	return reasons
}

// withMasterSettings returns a failover's plan that first gives the target the old master's settings that change results, until its next
// start. A value that is refused stops no promotion.
func withMasterSettings(p *topology.Assessment, plan Plan) Plan {
	copies, _ := p.Disparity(plan.Target).Copies()
	if len(copies) == 0 {
		return plan
	}
	plan.Steps = slices.Insert(plan.Steps, plan.Commit, Step{Goal: Alike, Server: plan.Target, Settings: copies, Lenient: true})
	plan.Commit++
	plan.After.Last.Carried = copies
	return plan
}

// disparityWarnings returns the sentences that say what is not known to be equal at the target once the plan has run.
func disparityWarnings(p *topology.Assessment, plan Plan) (out []string) {
	disparity := p.Disparity(plan.Target)
	if disparity.Data != "" && !p.DiffersAlike(plan.Target) { // Assessment.LeftOutside tells of that
		out = append(out, disparity.Data+": what is lost is unknown")
	}
	if _, left := disparity.Copies(); plan.has(Alike, plan.Target) {
		disparity.Settings = left
	}
	if len(disparity.Settings) > 0 {
		out = append(out, topology.DescribeSettings(plan.Target, disparity.Settings))
	}
	return out
}
