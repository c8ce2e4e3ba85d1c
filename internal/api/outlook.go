package api

import (
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// Outlook returns what says which requests make sense for the product now.
func (p Product) Outlook() summary.Outlook {
	o := summary.Outlook{Standby: p.Site.Standby(),
		Verdict: p.Verdict, Acts: p.Mode == topology.Auto && p.Pause == nil, Open: p.Open,
		Blocked: p.Waiting != "" && !p.Underway, Writes: p.SummaryOrFallback().Writes}
	if p.Summary != nil {
		o.Do = &p.Summary.Do
	}
	for _, s := range p.Servers {
		o.Servers = append(o.Servers, s.Outlook())
	}
	return o
}

// Outlook returns what says which requests make sense for the server now.
func (s Server) Outlook() summary.ServerOutlook {
	failed := s.Facts != nil && s.Facts.Link != nil && s.Facts.Link.SQLError != ""
	return summary.ServerOutlook{Server: s.Server, Up: s.Up, ApplierFailed: failed}
}
