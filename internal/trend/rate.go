package trend

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// minRateWindow is the shortest time that a rate is measured over, because commits come in groups.
const minRateWindow = 700 * time.Millisecond

// rateMeter measures how many transactions per second a server commits, from the growth of its GTID set.
type rateMeter struct {
	from   probe           // the probe at which the current measurement began
	member topology.Server // the server's role and state when measuring began
	rate   reading         // the latest result
}

// measure returns the commit rate of the server member, given its latest probe p. That probe may be the same as in the previous call.
func (m *rateMeter) measure(member topology.Server, p probe) reading {
	switch apart := p.at.Sub(m.from.at); {
	case m.from.Facts == nil || apart > maxProbeAge || !isComparableRole(m.member, member) || !grewOnlyByCommits(m.from.Facts, p.Facts):
		*m = rateMeter{from: p, member: member}
	case apart >= minRateWindow:
		m.rate = reading{float64(p.Executed.Count()-m.from.Executed.Count()) / apart.Seconds(), true}
		m.from = p
	}
	return m.rate
}

// isComparableRole reports whether a commit rate between two probes is valid. The server must be master at both or at neither, and in
// rotation or in maintenance at both. Otherwise its new transactions may come from the replay of a backup.
func isComparableRole(was, is topology.Server) bool {
	serves := func(s topology.Server) bool { return s.Standing == topology.In || s.Standing == topology.Maintenance }
	return (was.Seat == topology.Master) == (is.Seat == topology.Master) && serves(was) && serves(is)
}

// grewOnlyByCommits reports whether the GTID set grew only by ordinary commits between two probes. A restart, a clone or a restore changes
// the set without commits, and a promotion executes the whole relay log at once.
func grewOnlyByCommits(was, is *topology.Facts) bool {
	return was.UUID == is.UUID && was.Process == is.Process && was.Open() == is.Open() && (was.Link == nil) == (is.Link == nil) &&
		is.Executed.Contains(was.Executed) && was.Executed.Contains(is.Purged)
}
