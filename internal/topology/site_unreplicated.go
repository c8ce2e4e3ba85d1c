package topology

import (
	"fmt"
	"slices"
)

// FeedingHosts returns the hosts of the peer that answer, and through whose binary logs its writes reach a standby: its master, and the
// source of the feed. A filter at another host does no harm.
func (p *Assessment) FeedingHosts() PeerView {
	feeding := []string{p.Chain.Site.writerOrMaster(p.Peer).Addr}
	if mf := p.masterFacts(); mf != nil && mf.Feed != nil && mf.Feed.IO == On {
		feeding = append(feeding, mf.Feed.SourceAddr)
	}
	return p.Peer.where(func(h PeerHost) bool { return slices.Contains(feeding, h.Addr) })
}

// WhyFiltered says that a standby may lack rows for a binary log filter at the peer, or returns "".
func (s *Site) WhyFiltered() string {
	if s.LogFilter == "" {
		return ""
	}
	return fmt.Sprintf("site %s may lack rows, for a binary log filter was seen at %s", s.Name, s.LogFilter)
}

// MemoryTableRefusals has a reason against two sites for each of these quoted MEMORY tables. where names the server for the repair.
func MemoryTableRefusals(tables []string, where string) (reasons []string) {
	for _, table := range tables {
		reasons = append(reasons, fmt.Sprintf("%s is a MEMORY table, which a restart at one site empties at the other too. No copy has its "+
			"rows, so delete them and convert it, at %s: TRUNCATE TABLE %[1]s; ALTER TABLE %[1]s ENGINE = InnoDB", table, where))
	}
	return reasons
}
