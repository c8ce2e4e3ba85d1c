package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// check tests one requirement at a server. It runs at every tick, so the description is a separate function, called only when needed.
type check struct {
	met   func(checkTarget) bool   // reports whether the server meets the requirement
	found func(checkTarget) string // describes the value that the server has
}

// checkTarget is the server that a check examines, with its facts.
type checkTarget struct {
	fitness *Fitness // the results for the whole chain
	server  *Server
	facts   *Facts
	lasting stableFacts // version and accounts, from probes of any age
	suspect *Suspicion  // why the server may lack rows, or nil
}

// hasSettings reports whether the probe has read the system variables, so that a variable missing from the facts does not exist at the
// server.
func (s checkTarget) hasSettings() bool { return s.facts.Settings["gtid_mode"] != "" }

// variableCheck returns a check of a system variable's value. It passes if the facts do not have the variable.
func variableCheck(name string, good func(value string) bool) check {
	return check{
		met: func(s checkTarget) bool {
			value, known := s.facts.Settings[name]
			return !known || good(value)
		},
		found: func(s checkTarget) string { return name + " = " + s.facts.Settings[name] },
	}
}

// variableIs returns a check that the system variable has one of the right values, given in upper case.
func variableIs(name string, right ...string) check {
	return variableCheck(name, func(value string) bool { return slices.Contains(right, strings.ToUpper(value)) })
}

// numericCheck returns a check that the system variable is a number that good accepts.
func numericCheck(name string, good func(uint64) bool) check {
	return variableCheck(name, func(value string) bool {
		n, err := strconv.ParseUint(value, 10, 64)
		return err == nil && good(n)
	})
}

// noFault returns a check that passes when fault returns "".
func noFault(fault func(checkTarget) string) check {
	return check{func(s checkTarget) bool { return fault(s) == "" }, func(s checkTarget) string { return cmp.Or(fault(s), "none") }}
}

// failsIf returns a check that fails with the text fault if has returns true.
func failsIf(fault string, has func(*Facts) bool) check {
	return noFault(func(s checkTarget) string {
		if has(s.facts) {
			return fault
		}
		return ""
	})
}

// ifPolicy returns a check that applies c only if by returns true for the chain's policy.
func ifPolicy(by func(Policy) bool, c check) check {
	return check{func(s checkTarget) bool { return !by(s.fitness.chain.Policy) || c.met(s) }, c.found}
}

// unlessRelaxed returns a check that does not apply c to a read-only server whose syncs failoverd may have switched off.
func unlessRelaxed(c check) check {
	return check{func(s checkTarget) bool { return s.server.RelaxedIn(*s.facts) && s.facts.SuperReadOnly || c.met(s) }, c.found}
}

// ifSemiSyncSource returns a check that applies these checks only to a server whose commits wait for acknowledgements.
func ifSemiSyncSource(all ...check) check {
	return noFault(func(s checkTarget) string {
		for _, c := range all {
			if s.facts.Source.Enabled && !c.met(s) {
				return c.found(s)
			}
		}
		return ""
	})
}

// pluginCheck returns a check that passes if the plugin's system variable exists.
func pluginCheck(name string) check {
	met := func(s checkTarget) bool {
		_, installed := s.facts.Settings[name]
		return installed || !s.hasSettings()
	}
	return check{met, func(s checkTarget) string {
		if met(s) {
			return "installed"
		}
		return "not installed"
	}}
}

// linkCheck returns a check of the replication link. met tests the link, and found describes it. The check passes for a server without a
// source.
func linkCheck(met func(*Link) bool, found func(*Link) string) check {
	return check{func(s checkTarget) bool { return s.facts.Link == nil || met(s.facts.Link) }, func(s checkTarget) string {
		if s.facts.Link == nil {
			return "no source"
		}
		return found(s.facts.Link)
	}}
}

// uniqueCheck returns a check that no two servers have the same value of a setting. name is the setting's name, and the function of reads
// its value. Of two servers that do, the less important one fails.
func uniqueCheck[T comparable](name string, of func(*Facts) T) check {
	rank := func(s *Server) int {
		if s.Standing != In {
			return len(seatOrder)
		}
		return slices.Index(seatOrder, s.Seat)
	}
	return noFault(func(s checkTarget) string {
		var unknown T
		value := of(s.facts)
		for _, other := range s.fitness.servers {
			if other.server == s.server || value == unknown || of(other.facts) != value {
				continue
			}
			if cmp.Or(rank(other.server)-rank(s.server), strings.Compare(other.server.Name, s.server.Name)) < 0 {
				return fmt.Sprintf("%s = %v, as %s", name, value, other.server.Name)
			}
		}
		return ""
	})
}

// seatOrder lists the seats, the most important first.
var seatOrder = []Seat{Master, Candidate, Slave, Dump}

// notDoubted returns a check of the server's data. If differs is true, it fails for data that is proved to differ from the master's.
// Otherwise it fails for data that is only suspected to.
func notDoubted(differs bool) check {
	return noFault(func(s checkTarget) string {
		if s.suspect == nil || s.suspect.Differs != differs {
			return ""
		}
		return cmp.Or(s.suspect.Why, "its data is doubted")
	})
}

// describeLostData describes a replica that has a new data directory or has skipped transactions, or returns "". The master has its own
// rules.
func (s checkTarget) describeLostData() string {
	chain := s.fitness.chain
	switch {
	case s.server.Seat == Master || s.facts == noFacts:
		return ""
	case chain.Emptied(*s.server, *s.facts):
		return "it was started on an empty data directory"
	case s.server.Standing != In:
		return ""
	}
	held := s.facts.Held()
	if link := s.facts.Link; link != nil && !link.Skipped.Empty() {
		held = held.Minus(link.Skipped)
	}
	if gaps := chain.gtidGaps(held); !gaps.Empty() {
		return fmt.Sprintf("it passed over %s and has later ones: %s", Transactions(gaps.Count()), gaps)
	}
	return s.describeLostOwn()
}

// gtidGaps returns the transactions that a replica lacks although it has later ones of the master, as when it had the master's server_id
// for a while. Fetched again, they would be applied out of order. held is all that the replica has executed or will execute.
func (c *Chain) gtidGaps(held gtidset.Set) (gaps gtidset.Set) {
	master, _ := c.At(Master)
	hasFirst := held.Contains(gtidset.Span(master.UUID, 1, 1)) // RESET BINARY LOGS AND GTIDS takes the beginning away
	if hasFirst && !held.HasGaps(master.UUID) && held.Contains(c.Opened) {
		return gaps
	}
	outOfOrder := c.Errants().Reserved()
	own := c.HighWater.OfServer(master.UUID).Minus(outOfOrder)
	later := held.Common(own).Minus(c.Opened)
	if later.Empty() || c.HighWater.HasGaps(master.UUID) { // a master with gaps of its own fills them
		return gaps
	}
	return c.Opened.Union(own.Common(gtidset.Span(master.UUID, 1, later.Last(master.UUID)))).Minus(held)
}

// describeForeignData describes a server that has databases but shares no transaction and no source with the chain, or returns "".
func (s checkTarget) describeForeignData() string {
	f, chain := s.facts, s.fitness.chain
	if s.server.Seat == Master || len(f.Databases) == 0 && !f.Unsurveyed || s.fitness.sourceOf(f) != nil || f.cloneUnfinished() {
		return ""
	}
	held, master := f.Held(), s.fitness.byName(chain.Master())
	if master == nil || s.server.Standing == Quarantined && !f.Open() && held.WithoutServer(f.UUID).Empty() { // a restore is under way
		return ""
	}
	history := chain.HighWater.Union(chain.Opened).Union(master.facts.Executed)
	if history.Empty() && (master.facts == noFacts || held.Empty()) || !held.Common(history).Empty() ||
		!held.OfServer(master.server.UUID).Empty() {
		return ""
	}
	if len(f.Databases) == 0 {
		return "it has no transaction of this chain, and its databases are not known yet"
	}
	return "it has the databases " + joinNames(f.Databases) + " and no transaction of this chain"
}
