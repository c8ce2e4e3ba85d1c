package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestTokensOfServersOutlastACloneOfTheirProduct(t *testing.T) {
	s, began, server := New(), time.Unix(1e9, 0), []HostRole{DatabaseHost}
	p := &Product{Chain: topology.Chain{Product: "shop"}, OpenedAt: began, Open: &promote.Progress{Plan: promote.Plan{Kind: promote.Rebuild}}}
	s.Products["shop"], s.Tokens = p, []Token{
		{Hash: "waits", Product: "shop", Roles: server, Until: began.Add(time.Hour)},
		{Hash: "expired", Product: "shop", Roles: server, Until: began},
		{Hash: "web", Product: "shop", Roles: []HostRole{WebHost}, Until: began.Add(time.Hour)},
		{Hash: "other", Product: "blog", Roles: server, Until: began.Add(time.Hour)}}
	assert.Equal(t, began.Add(3*time.Hour), s.TokenEnd(s.Tokens[0], began.Add(2*time.Hour)))
	s.closePlan(1, p, began.Add(5*time.Hour), Entry{})
	for i, hours := range []time.Duration{6, 0, 1, 1} {
		assert.Equal(t, began.Add(hours*time.Hour), s.TokenEnd(s.Tokens[i], began.Add(9*time.Hour)), s.Tokens[i].Hash)
	}
}
