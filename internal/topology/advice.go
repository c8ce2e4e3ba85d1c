package topology

import (
	"fmt"
	"slices"
	"strings"
)

// AckerAdvice returns two texts. now describes what the loss of an acker does to commits. better suggests a policy under which commits
// would not wait, given these servers and zones; it is empty if there is no such policy, or no need for one.
func (c Chain) AckerAdvice() (now, better string) {
	need := max(c.Policy.Acks, 1)
	standing, _ := c.ackersInSeats(Candidate, Slave, Dump)
	switch wanted, _ := c.ackersInSeats(slices.DeleteFunc([]Seat{Candidate, Slave, Dump}, func(s Seat) bool {
		return !c.Policy.WantsAcker(s)
	})...); {
	case c.InForce().Durability != SemiSync:
		return "commits wait for no replica", ""
	case len(wanted) > need:
		return fmt.Sprintf("commits go on at once when one of %d ackers is lost", len(wanted)), ""
	case len(standing) < 2:
		return "commits wait while the only replica is away", ""
	}
	now = "commits wait for about a second when an acker is lost"
	for _, choice := range []struct {
		seats []Seat
		acks  int
	}{{[]Seat{Candidate, Slave, Dump}, 2}, {[]Seat{Candidate, Slave}, 1}, {[]Seat{Candidate, Dump}, 1}} {
		ackers, near := c.ackersInSeats(choice.seats...)
		if len(ackers) <= choice.acks || near >= choice.acks || choice.acks < need {
			continue
		}
		var seats []string
		for _, seat := range choice.seats {
			if slices.ContainsFunc(ackers, func(s Server) bool { return s.Seat == seat }) {
				seats = append(seats, string(seat))
			}
		}
		return now, fmt.Sprintf(`"ackers: [%s]" and "acks: %d" in the inventory end that; a failover then needs %d of these %d servers%s`,
			strings.Join(seats, ", "), choice.acks, len(ackers)-choice.acks+1, len(ackers), c.missingZonesHint(choice.acks))
	}
	return now + ", and a further acker would be in the master's zone or leave too few", ""
}

// ackersInSeats returns the servers in these seats that may be ackers. near counts those in the master's zone.
func (c Chain) ackersInSeats(seats ...Seat) (servers []Server, near int) {
	master, _ := c.At(Master)
	for _, s := range c.Servers {
		if slices.Contains(seats, s.Seat) && s.Promote != PromoteNever {
			servers = append(servers, s)
			if s.Zone != "" && s.Zone == master.Zone {
				near++
			}
		}
	}
	return servers, near
}

// missingZonesHint returns the advice to give each server a zone, or "" if all have one. acks is the advised number of acknowledgements.
func (c Chain) missingZonesHint(acks int) string {
	if !slices.ContainsFunc(c.Servers, func(s Server) bool { return s.Zone == "" }) {
		return ""
	}
	return fmt.Sprintf(". Give each server its zone first: at most %d of the ackers may share the master's", acks-1)
}
