package summary

import "github.com/failoverd/failoverd/internal/topology"

// notCompared finds the replicas that await a comparison, and those at which one has left an object unproved.
func (e *examined) notCompared() (out []Problem) {
	for _, s := range e.Seen.Uncompared() {
		if s.Doubt != nil { // that is a problem of its own
			continue
		}
		out = append(out, Problem{Subject: s.Name, Level: AtRisk, Text: s.Name + " is not yet compared with the master, and may have other rows.",
			Remedy: comparesItself(e.Seen.Chain.Product)})
	}
	for _, s := range e.Seen.Chain.Servers {
		toldOf := s.Uncompared || s.Doubt != nil
		if s.Unproved == "" || s.Seat == topology.Master || s.Standing != topology.In || toldOf {
			continue
		}
		out = append(out, Problem{Subject: s.Name, Level: AtRisk, Text: s.Name + " is not known to have the master's " + s.Unproved + ".",
			Remedy: commandTask("verify "+e.Seen.Chain.Product+" --definitions", "Make it equal with the SQL that %s prints.")})
	}
	return out
}
