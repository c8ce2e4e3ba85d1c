package promote

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// ForExercise plans opening a standby's master for tests, without a baton. The site is fenced, so it goes on publishing the peer's writer.
// Its replicas are taken off the master first: no reader, however old its config, and no backup gets test data.
func ForExercise(c topology.Case, actor, reason string) (*Plan, error) {
	if _, err := meansThisSite(c.Chain, topology.AnyPeer); err != nil {
		return nil, err
	}
	p, site, master := c.Assess(), c.Chain.Site, c.Chain.Master()
	mf, _ := p.Facts(master)
	switch {
	case site.Role == topology.SiteWriting:
		return nil, refuse("site %s writes: run this command at the standby", site.Name)
	case !p.Up(master) || mf == nil:
		return nil, refuse("master %s does not answer (%s)", master, p.Contacts(master))
	}
	if reasons := slices.Concat(whyNoExercise(p, mf), whoWouldGetTestData(p, mf)); len(reasons) > 0 {
		return nil, Refusal{reasons}
	}
	steps := []Step{{Goal: SiteFenced, Baton: site.Baton}, {Goal: Published}, {Goal: FeedEnded, Server: master, Lossy: true}}
	for _, s := range c.Chain.Servers {
		if s.Name != master {
			steps = append(steps, Step{Goal: Unlinked, Server: s.Name})
		}
	}
	return byOperator(p, siteChange(p, Exercises, append(steps, Step{Goal: OpenForTests, Server: master})...), actor, reason), nil
}

// whyNoExercise lists what speaks against beginning an exercise. Most of it would keep "peer rejoin" from ending it.
func whyNoExercise(p *topology.Assessment, master *topology.Facts) (reasons []string) {
	site, far := p.Chain.Site, p.Peer.Master()
	say := func(format string, args ...any) { reasons = append(reasons, fmt.Sprintf(format, args...)) }
	const ends = "a clone of the peer ends an exercise, "
	switch baton := p.HighestBaton(); {
	case site.Exercise:
		return nil
	case site.Peer.Foreign():
		say(ends + "and this peer is foreign: test on a server of \"failoverd backup restore\" instead")
	case site.Role == topology.SiteFenced:
		say("site %s is fenced, and may have writes that %s lacks: run \"failoverd peer rejoin %s\" first", site.Name, site.Peer, p.Chain.Product)
	case site.FarWriter.Addr == "", far.Signal == topology.SignalOffers, far.Signal.Yields(), baton.Above(site.Baton) &&
		baton.Names(site.Name):
		say("%s is not known to write, as in a switch of sites: see \"failoverd status %s\" there", site.Peer, p.Chain.Product)
	}
	if p.Chain.Policy.Rebuild == topology.RebuildNever {
		say(ends + "and the policy says rebuild: never")
	}
	if len(master.ForeignTables) > 0 {
		say(ends+"and would leave these tables empty: %s. At the peer's master, run for each: ALTER TABLE ... ENGINE = InnoDB",
			strings.Join(master.ForeignTables, ", "))
	}
	for _, h := range p.Peer {
		if h.Addr == site.FarWriter.Addr && h.Version != "" && !mysqlversion.Parse(h.Version).ClonesWith(mysqlversion.Parse(master.Version)) {
			say(ends+"and MySQL %s cannot clone %s: finish the upgrade first", master.Version, h.Version)
		}
	}
	return reasons
}

// whoWouldGetTestData lists the replicas that cannot be taken off the master.
func whoWouldGetTestData(p *topology.Assessment, master *topology.Facts) (reasons []string) {
	for _, s := range p.Chain.Servers {
		if !p.Up(s.Name) {
			reasons = append(reasons, fmt.Sprintf("%s does not answer, and would get test data when it returns: start it first, "+
				"or remove it with \"failoverd host remove\"", s.Name))
		}
	}
	for _, r := range master.Replicas {
		if !slices.ContainsFunc(p.Chain.Servers, func(s topology.Server) bool { return s.UUID == r.UUID }) {
			reasons = append(reasons, fmt.Sprintf("%s reads the binary log of %s, and would get test data: stop it until the exercise is over",
				r.Host, p.Chain.Master()))
		}
	}
	return reasons
}

// CheckExercise refuses a plan that would spread the test data of an exercise. A failover spreads none, and ends the exercise.
func CheckExercise(chain topology.Chain, plan *Plan) error {
	if plan == nil || !chain.Site.InExercise() || slices.Contains([]Kind{SiteChange, Fence, Publish, Release, Failover}, plan.Kind) {
		return nil
	}
	return refuse("site %s is in an exercise: \"failoverd peer rejoin %s\" ends it", chain.Site.Name, chain.Product)
}
