package metrics

import (
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

var (
	metricSiteRole = gauge("site_role", "1 for the role of a site with a peer: writing, standby or fenced.", "product", "role")
	metricFeedLag  = gauge("feed_lag_seconds", "How far a standby is behind its peer. Absent while that is unknown.", "product")
	metricSwitch   = gauge("site_switch_possible", "1 when the standby could take over now, else 0. Absent while that is unknown.", "product")
)

// collectSite sets the metrics of a product that has a peer.
func collectSite(set sampleFunc, p api.Product) {
	if p.Site == nil {
		return
	}
	for _, role := range []topology.SiteRole{topology.SiteWriting, topology.SiteStandby, topology.SiteFenced} {
		set(metricSiteRole, boolValue(role == p.Site.Role), p.Name, string(role))
	}
	if p.Site.LagMs != nil {
		set(metricFeedLag, float64(*p.Site.LagMs)/1000, p.Name)
	}
	if answer := p.Site.Switch.Answer; answer != topology.Unknown {
		set(metricSwitch, boolValue(answer == topology.Yes), p.Name)
	}
}
