package control

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// installationFindings returns the warnings of "failoverd doctor" about too few watchers, low disk space, and failing or missing backups.
func (s *Service) installationFindings(chain topology.Chain) (found []api.Finding) {
	product := chain.Product
	warn := func(check, what, why, fix string) {
		found = append(found, api.Finding{Product: product, Level: api.LevelWarn, Check: check, Found: what, Text: what + ": " + why, Fix: fix})
	}
	now, watchers := s.clock.Now(), api.Status{Watcher: s.cluster.ID(), Leads: s.cluster.IsLeader(), Watchers: s.cluster.Watchers()}
	if n := watchers.Answering().Voters(); n < summary.EnoughWatchers {
		warn("watchers", fmt.Sprintf("the cluster has %d of the %d watchers that it needs", n, summary.EnoughWatchers),
			"no failover is possible after the loss of one", "add watchers on other hosts: failoverd token create --help")
	}
	for _, w := range watchers.Watchers {
		if text := w.DiskWarning(console.Size); text != "" {
			warn(api.CheckDiskSpace, "watcher "+text, "with a full disk it does not count for a majority", "free some space")
		}
	}
	if !watchers.Leads { // only the leader hears the guards and the dump services
		return found
	}
	var disks api.Product
	for _, server := range chain.Servers {
		disks.Servers = append(disks.Servers, api.Server{Server: server})
	}
	s.Guards.addDiskSpace(&disks, now)
	for _, w := range disks.Warnings {
		found = append(found, api.Finding{Product: product, Server: w.Server, Level: api.LevelWarn, Check: w.Check, Found: w.Text, Text: w.Text,
			Fix: "free some space"})
	}
	const lost = "the data may not survive the loss of all servers, or a wrong statement"
	if s.DumpServices.BackupStatus(product, now) == nil && s.WebServers.SetLeading(true, now) > dumpSilenceTimeout {
		warn("backups", "no dump service reports, so no backups are taken", lost, "set one up beside a replica: failoverd backup run --help")
	}
	return found
}
