package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// chainFindings runs the checks that depend on the whole chain, such as sources, versions and errant GTIDs, and returns their findings.
// examinations hold what was read from each server. Servers that could not be read are skipped.
func chainFindings(chain topology.Chain, examinations []Examination) []Finding {
	var out []Finding
	facts := factsOf(examinations)
	for _, x := range examinations {
		if x.Facts == nil {
			continue
		}
		f := *x.Facts
		out = append(out, checkReadOnly(x.at, f))
		if first, ok := newServerFinding(chain, facts, x.Server, x.gathered.tables); ok {
			out = append(out, first)
			continue // the rest comes with the copy
		}
		out = append(out, checkSource(x.at, facts, f))
		if f.Link != nil {
			link := checkLinkTLS(x.at, facts, f.Link.TLS, x.gathered.tlsDrift)
			if link.Level == OK && !f.Link.TLS.Verifies() {
				link = x.at.unmet("link-tls", "its link to "+f.Link.SourceAddr+" is not verified").withRemedy(helpUnverifiedLink)
			}
			out = append(out, link)
		}
		if master, known := facts[chain.Master()]; known && !x.at.isMaster {
			out = append(out, checkEventScheduler(x.at, master, f), checkErrant(x.at, master, f))
		}
	}
	out = slices.Concat(out, checkBinlogExpiry(examinations), checkKeys(examinations, time.Now()))
	return slices.Concat(out, checkVersions(chain, facts), topologyFindings(chain, facts), []Finding{ackerAdvice(chain)})
}

// ackerAdvice returns an OK finding on what happens to commits if an acker is lost. It may suggest a better policy.
func ackerAdvice(chain topology.Chain) Finding {
	now, better := chain.AckerAdvice()
	return wholeChain.met("standby-acker", now).withRemedy(better)
}

// topologyFindings returns a finding for each semi-sync replica outside the inventory, and for each chain-wide warning of "failoverd
// status".
func topologyFindings(chain topology.Chain, facts map[string]topology.Facts) (out []Finding) {
	fitness := chain.Fitness(facts)
	for _, o := range fitness.Outsiders() {
		if o.SemiSync && chain.Policy.Durability == topology.SemiSync {
			f := serverNamed(o.Source).unmet("unknown-acker", o.String()+" has semi-sync on and is not in the inventory")
			out = append(out, f.withRemedy("add it to the inventory, or "+o.Remedy()))
		}
	}
	for _, w := range fitness.Warnings() {
		f := serverNamed(w.Server).unmet(w.Check, w.Text)
		f.Why = "" // the text has it
		out = append(out, f)
	}
	return out
}

// helpUnverifiedLink names what a link needs to verify its source.
const helpUnverifiedLink = `run "failoverd guard" at this server, and give the source a valid certificate with its CA as ssl_ca. ` +
	`Mode auto then restarts the link verified`

// tlsGrades name the levels of TLS on a replication link, weakest first.
var tlsGrades = []string{"no TLS", "TLS without verification", "TLS with a verified CA", "TLS with a verified host name"}

// tlsGrade returns the strength of a link's TLS, as an index into tlsGrades.
func tlsGrade(t topology.LinkTLS) int {
	return slices.Index([]bool{!t.On, t.CA == "" && !t.Verify, !t.Verify, true}, true)
}

// checkLinkTLS checks that tls, the TLS of this server's replication link, is on, and no weaker than configured or than another server's
// link requires. facts holds each server's status by name. drift describes how the link is weaker than configured, or is empty.
func checkLinkTLS(at serverContext, facts map[string]topology.Facts, tls topology.LinkTLS, drift string) Finding {
	grade := tlsGrade(tls)
	switch {
	case drift != "":
		return at.unmet("link-tls", tlsGrades[grade]+", less than is configured")
	case !tls.On && tls.Optional:
		return at.unmet("link-tls", "no TLS: it failed when the link was started").
			withRemedy("give the source a certificate; then here: STOP REPLICA IO_THREAD. Mode auto starts it with TLS")
	case !tls.On:
		return at.unmet("link-tls", tlsGrades[grade]).withRemedy("mode auto restarts the link with TLS")
	}
	for _, other := range at.chain.Servers {
		if link := facts[other.Name].Link; link != nil && tlsGrade(link.TLS.Required()) > grade {
			return at.unmet("link-tls", fmt.Sprintf("%s, while %s has %s", tlsGrades[grade], other.Name, tlsGrades[tlsGrade(link.TLS)]))
		}
	}
	return at.met("link-tls", tlsGrades[grade])
}

// checkVersions returns a finding if the servers run different MySQL release series.
func checkVersions(chain topology.Chain, facts map[string]topology.Facts) []Finding {
	mix := chain.Fitness(facts).VersionMix()
	if mix == "" {
		return nil
	}
	return []Finding{serverContext{chain: chain}.unmet("one-version", mix)}
}

// checkSource checks that the server, whose status is f, replicates from the source that the chain assigns it. The master must have none.
func checkSource(at serverContext, facts map[string]topology.Facts, f topology.Facts) Finding {
	want, hasSource := at.chain.Server(at.chain.SourceOf(at.server.Name))
	switch {
	case !hasSource && f.Link == nil:
		return at.met("source", "no source, as the master should be")
	case !hasSource:
		return at.unmet("source", "the master replicates from "+f.Link.SourceAddr).
			withRemedy("STOP REPLICA; RESET REPLICA ALL, if this is the master; else correct the seats")
	case f.Link == nil && at.chain.Site.InExercise():
		return at.met("source", "none, so that it gets no test data")
	case f.Link == nil && at.server.Standing == topology.Out:
		return at.met("source", "none yet: it gets one when it is taken in")
	case f.Link == nil:
		return at.unmet("source", "no source, should be "+want.Name).
			withRemedy("failoverd repairs this: CHANGE REPLICATION SOURCE TO SOURCE_HOST = " + sqltext.String(want.Host) + " …")
	case f.Link.SourceAddr == want.Addr(), f.Link.SourceUUID != "" && f.Link.SourceUUID == facts[want.Name].UUID:
		return at.met("source", want.Name)
	}
	return at.warning("source", f.Link.SourceAddr+", should be "+want.Name)
}

// checkReadOnly checks that the server is read-only, unless it is the master of a site that writes.
func checkReadOnly(at serverContext, f topology.Facts) Finding {
	switch {
	case at.isMaster && (!at.chain.Standby() || at.chain.Site.Exercise):
		return at.met("closed", fmt.Sprintf("master, open: %t", f.Open()))
	case f.Open():
		return at.unmet("closed", "writable")
	}
	return at.met("closed", "closed")
}

// checkEventScheduler checks that a replica's event_scheduler is ON if the master's is.
func checkEventScheduler(at serverContext, master, f topology.Facts) Finding {
	here, mend := f.Settings["event_scheduler"], "SET PERSIST event_scheduler = ON"
	switch {
	case here == "ON" || master.Settings["event_scheduler"] != "ON":
		return at.met("event-scheduler", here)
	case here == "DISABLED":
		mend = "my.cnf: event_scheduler = ON, then restart"
	}
	return at.unmet("event-scheduler", here+", ON at the master").withRemedy(mend)
}

// checkErrant checks that the replica, whose status is f, has executed no transaction that the master lacks.
// It ignores GTIDs with the master's UUID, because a healthy replica can be briefly ahead in those.
func checkErrant(at serverContext, master, f topology.Facts) Finding {
	ahead := f.Executed.Minus(master.Executed).Minus(master.Imported).WithoutServer(master.UUID)
	if errant := at.chain.Errants().WithoutEarly(ahead, f); !errant.Empty() {
		return at.unmet(Errant, errant.String())
	}
	return at.met(Errant, "none")
}
