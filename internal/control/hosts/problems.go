package hosts

import (
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
)

// AddFacts adds the tokens, copies of hosts and certificates that the caller may see to in, which judges them.
func (s *Service) AddFacts(in *summary.Installation, state *journal.State, by requests.Caller) {
	in.WebTokens = s.webTokens(by, state)
	in.Copies = s.copiesFor(by, in.Now)
	if s.installation != nil {
		in.Certificates = append(in.Certificates, summary.Certificate{Role: summary.IssuerRole, Expires: s.installation.Expires()})
	}
	s.serverCerts.addTo(in, state, by)
}
