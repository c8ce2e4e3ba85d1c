package mysql

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestLinkGivesUpVerifyingOnlyIfItsSourceCannotBeVerified(t *testing.T) {
	const guards, sites = "././failoverd-ca-db2_3306.pem", "/./etc/ssl/site.pem"
	const former = "././failoverd-ca-db1_3306.pem"
	linked := func(ca string, named bool) linkState {
		return linkState{receiver: topology.On, tls: topology.LinkTLS{On: true, CA: ca, Verify: named}}
	}
	filed := topology.SourceProof{Pin: "a", Filed: true}
	shared := topology.SourceProof{Pin: "a", SameIssuer: true, SameCA: true, Named: true}
	for name, c := range map[string]struct {
		proof  topology.SourceProof
		before linkState
		want   []string // the CA of each choice, and a + if it verifies the name
	}{
		"a new link with the guard's file":  {filed, linkState{}, []string{guards}},
		"a move takes that source's file":   {filed, linked(former, false), []string{guards}},
		"the site's own CA":                 {shared, linked(sites, true), []string{sites + "+"}},
		"a first attempt breaks nothing":    {filed, linked("", false), []string{guards, ""}},
		"a new leader knows no guard":       {topology.SourceProof{Pin: "a"}, linked(former, false), []string{guards, ""}},
		"the source's has ended":            {topology.SourceProof{Pin: "a"}, linked(sites, true), []string{sites, ""}},
		"a stranger keeps the name's check": {topology.SourceProof{}, linked(sites, true), []string{sites + "+", ""}},
		"a person's CA stays alone":         {filed, linked("./mine.pem", false), []string{"./mine.pem"}},
	} {
		var got []string
		for _, choice := range (linkMeans{"db2:3306", c.proof, "/etc/ssl/site.pem"}).tlsChoices(
			raiseTLS(c.before.tls.Required(), topology.LinkTLS{On: true}), c.before) {
			got = append(got, choice.CA+map[bool]string{true: "+"}[choice.Verify])
		}
		assert.Equal(t, c.want, got, name)
	}
}
