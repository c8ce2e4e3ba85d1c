package incident

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// condition is a state, such as a problem or a server in maintenance, that keeps an incident open for as long as it holds.
type condition struct {
	about string // the key that identifies the incident
	// family begins the keys of the same problem at the other servers. It is empty if those make separate messages.
	family  string
	kind    Kind
	product string
	epoch   uint64 // the product's epoch, for a failover or switchover
	// problem has no kind if the condition comes from the journal.
	problem summary.Problem
	// covered is true if the condition opens no incident, and only keeps an existing one open.
	covered bool
	// lasts is how long the condition must hold before it opens an incident, so that a brief fault pages nobody.
	lasts   time.Duration
	message journal.Message
}

func (c condition) severity() string {
	if c.kind == Attention && !c.problem.Critical() {
		return warning
	}
	return c.kind.severity()
}

// currentConditions returns all conditions that hold now, from the journal and the lists of problems.
func currentConditions(s *journal.State, seen Observation) []condition {
	var out []condition
	var explained summary.Problems // of the installation, by a server's disk or host
	for _, name := range s.Names() {
		p, chain := s.Products[name], seen.Chains[name]
		if open := p.Open; open != nil && open.Plan.Kind.Promotes() {
			kind := Kind(open.Plan.Kind)
			out = append(out, condition{about: promotionKey(name, kind, open.Plan.Epoch), kind: kind, product: name, epoch: open.Plan.Epoch,
				message: withOpenPlanSummary(planStartMessage(open.Plan), p)})
		}
		for _, server := range p.Chain.Servers {
			listed := slices.ContainsFunc(chain.problems(), func(one summary.Problem) bool {
				return one.Kind == quarantined && one.Subject == server.Name
			})
			switch {
			case server.Standing == topology.Quarantined && !listed:
				out = append(out, condition{about: serverKey(name, Quarantine, server.Name), kind: Quarantine, product: name, covered: true})
			case server.Standing == topology.Maintenance:
				out = append(out, condition{about: serverKey(name, Maintenance, server.Name), kind: Maintenance, product: name,
					message: maintenanceMessage(name, server)})
			}
		}
		for _, problem := range chain.problems() {
			switch {
			case problem.Shared && slices.Contains([]summary.ProblemKind{summary.DiskLow, summary.DiskFull, summary.HostSilent}, problem.Cause):
				explained = append(explained, problem)
			case problem.Shared, problem.Level == summary.InProgress:
			case problem.Kind == summary.MasterLost:
				out = append(out, lostMasterConditions(s, p, chain.Verdict, problem)...)
			case problem.Kind.Row().Topic != "":
				out = append(out, problemCondition(name, problem).escalated()...)
			}
		}
	}
	for _, problem := range seen.Shared {
		if same := explained.About(problem.Subject).Of(problem.Kind); len(same) > 0 {
			problem.Cause = same[0].Cause
		}
		if problem.Kind.Row().Topic != "" {
			out = append(out, problemCondition("", problem))
		}
	}
	return out
}

const quarantined = summary.ProblemKind(topology.RuleServerQuarantined)

// problemCondition returns the condition for a problem of a product, or of the installation if product is empty.
func problemCondition(product string, p summary.Problem) condition {
	c := condition{kind: Kind(p.Kind.Row().Topic), product: product, problem: p, covered: !p.Pages(), lasts: p.TellAfter(),
		message: problemMessage(product, p)}
	if p.Kind == quarantined {
		c.kind = Quarantine
	}
	key, named := problemKeys[p.Kind]
	switch {
	case !named && product == "":
		key = "watchers/attention/KIND/SUBJECT"
	case !named:
		key = "PRODUCT/" + string(c.kind) + "/KIND/SUBJECT"
	}
	c.about = strings.TrimSuffix(strings.NewReplacer("PRODUCT", product, "KIND", string(p.Kind),
		"SUBJECT", strings.ReplaceAll(p.Subject, " ", "/")).Replace(key), "/")
	if !named && !p.Kind.Row().Past || p.Kind == summary.DiskLow || p.Kind == summary.WatcherDiskLow {
		c.family = strings.NewReplacer("PRODUCT", product, "KIND", string(p.Kind), "SUBJECT", "").Replace(key)
	}
	return c
}

// escalated returns the condition. A warning that the application has begun to feel, or that has become grave, gets a critical incident
// of its own, for its earlier one may have woken nobody.
func (c condition) escalated() []condition {
	if !c.problem.Felt && !c.problem.Grave || c.problem.Kind.Row().Critical {
		return []condition{c}
	}
	felt := c
	if felt.about, c.covered = c.about+"/felt", true; c.family != "" {
		felt.family += "felt"
	}
	return []condition{c, felt}
}

// problemKeys has the keys of incidents that are not named after their kind. Leaders of earlier releases use the same ones, so an incident
// outlives an upgrade. Problems with the same key make one incident.
var problemKeys = map[summary.ProblemKind]string{
	summary.TooFewViews:         "watchers/KIND",
	summary.BrakeHolds:          "watchers/KIND",
	summary.WatcherSilent:       "watchers/SUBJECT",
	summary.WatcherDiskLow:      "watchers/disk/SUBJECT",
	summary.DiskLow:             "PRODUCT/disk/SUBJECT",
	quarantined:                 "PRODUCT/quarantine/SUBJECT",
	summary.PlanWaits:           "PRODUCT/attention/SUBJECT",
	summary.Unprotected:         "PRODUCT/attention/protection-unproved",
	summary.DumpServiceMissing:  "PRODUCT/copies/service",
	summary.SnapshotFailing:     "PRODUCT/copies/snapshot",
	summary.SnapshotMissing:     "PRODUCT/copies/snapshot",
	summary.SnapshotLate:        "PRODUCT/copies/snapshot",
	summary.BinlogNotShipped:    "PRODUCT/copies/binlog/SUBJECT",
	summary.RecoveryPointBehind: "PRODUCT/copies/recovery-point",
	summary.DrillFailed:         "PRODUCT/copies/drill",
}

// lostMasterConditions returns nothing unless a person has acknowledged the loss of the master: the journal's events tell of it. Its
// incidents then end, and one begins when the acknowledgement is over.
func lostMasterConditions(s *journal.State, p *journal.Product, v topology.Verdict, lost summary.Problem) (out []condition) {
	if !slices.ContainsFunc(p.Acknowledged, func(a journal.Acknowledgement) bool { return a.Kind == string(lost.Kind) }) {
		return nil
	}
	name := p.Chain.Product
	c := condition{about: skippedKey(name, v.Rule), kind: Skipped, product: name, problem: lost, message: problemMessage(name, lost)}
	for _, i := range s.Incidents {
		if i.Product == name && Kind(i.Kind) == Skipped && i.Ended == nil {
			c.about = i.About
			out = append(out, c)
		}
	}
	if len(out) == 0 {
		return []condition{c}
	}
	return out
}

// promotionKey returns the key that identifies the incident of one failover or switchover.
func promotionKey(product string, kind Kind, epoch uint64) string {
	return fmt.Sprintf("%s/%s/%d", product, kind, epoch)
}

func serverKey(product string, kind Kind, server string) string {
	return fmt.Sprintf("%s/%s/%s", product, kind, server)
}

func skippedKey(product string, rule topology.RuleName) string {
	return product + "/skipped/" + string(rule)
}

// isFailoverDue reports whether the verdict says that the master is dead, and a failover is due or blocked.
func isFailoverDue(v topology.Verdict) bool {
	return v.Action == topology.Failover || v.Row().BlocksFailover != ""
}

// isConclusive reports whether the verdict establishes the master's state, rather than waiting for more probes.
func isConclusive(v topology.Verdict) bool {
	return v.Row().Name != "" && (v.Action != topology.Wait || isFailoverDue(v))
}
