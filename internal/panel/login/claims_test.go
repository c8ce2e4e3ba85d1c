package login

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRefusedLoginShowsClaimValuesOnlyInTheLog(t *testing.T) {
	p := &Provider{Claim: "groups", Grants: []Grant{{Value: "dba"}}}
	_, err := p.newSession("17", claims{"name": "Ada", "groups": []any{"sales"}}, time.Now())
	var denied accessDeniedError
	require.ErrorAs(t, err, &denied)
	assert.Contains(t, denied.message(), "Ada may not use this panel")
	assert.NotContains(t, denied.message(), "sales")
	assert.EqualError(t, err, denied.message()+` The claims are ["groups" "name"]; groups is ["sales"].`)
}
