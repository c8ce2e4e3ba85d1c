package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// What was read together is judged together. When the master has some of it by now, the rest may be harmless.
func TestErrantTransactionsAreRecheckedOnceTheMasterHasSomeOfThem(t *testing.T) {
	c := caseOf(t, "server-errant/candidate-was-written-to")
	p := c.Assess()
	errant := p.errantAt(p.seen["b"])
	require.False(t, errant.Empty())
	other, err := gtidset.Parse("0c000000-0000-4000-8000-00000000000c:7")
	require.NoError(t, err)
	for _, tt := range []struct {
		known gtidset.Set
		want  gtidset.Set
	}{{gtidset.Set{}, errant}, {errant, gtidset.Set{}}, {errant.Union(other), errant}} {
		p.seen["b"].server.Real = tt.known
		assert.Equal(t, tt.want.String(), p.unreadErrant(p.seen["b"]).String(), "%s is known to have rows", tt.known)
	}
}

// Reading what a replica holds takes a login at the master.
func TestBlockedLoginsAreRepairedBeforeErrantTransactions(t *testing.T) {
	c := caseOf(t, "logins-blocked/create-user-waits-for-a-dead-candidate")
	for _, v := range c.Views {
		if facts := v.Sightings["d"].Facts; facts != nil {
			facts.Executed = facts.Executed.Union(gtidset.Span("0d000000-0000-4000-8000-00000000000d", 1, 1))
		}
	}
	require.False(t, c.Assess().Errant("d").Empty())
	assert.EqualValues(t, "logins-blocked", Judge(c).Rule)
}
