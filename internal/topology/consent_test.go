package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var strayOfB = gtidset.Span("0b000000-0000-4000-8000-00000000000b", 1, 1)

func holds(names string, set gtidset.Set) change {
	return at(names, func(f *Facts) { f.Executed = f.Executed.Union(set) })
}

func readAsRows(s *Server)  { s.Real = strayOfB }
func quarantined(s *Server) { s.Standing = Quarantined }

func TestServerWithErrantRowsIsPromotedOnlyByConsent(t *testing.T) {
	for name, state := range map[string]change{
		"in quarantine":         together(holds("bc", strayOfB), listed("b", quarantined), listed("c", quarantined)),
		"before its quarantine": together(holds("bc", strayOfB), listed("b", readAsRows), listed("c", readAsRows)),
		"doubted":               together(listed("b", func(s *Server) { s.Doubt = &Suspicion{Why: "a filter"} })),
	} {
		p := changed(t, masterKilled, state)
		assert.Equal(t, RuleMasterDeadNoTarget, p.Judge().Rule, name)
		assert.Contains(t, p.Judge().Why, "a person must consent", name)
		assert.Equal(t, "b", p.HeirByConsent(""), name)
	}
}

func TestServerWithErrantRowsIsFetchedFromOnlyByConsent(t *testing.T) {
	last := gtidset.Span("0a000000-0000-4000-8000-00000000000a", 101, 101)
	errant := together(masterKilled, holds("b", strayOfB), listed("b", readAsRows))
	assert.Equal(t, RuleMasterDead, changed(t, errant).Judge().Rule, "the slave has all that the acker acknowledged")

	p := changed(t, errant, holds("b", last))
	assert.Equal(t, RuleMasterDeadNoTarget, p.Judge().Rule)
	assert.Equal(t, "c", p.HeirByConsent(""), "its data is beyond doubt")
	assert.Equal(t, []string{"b"}, p.FeedersByConsent("c"))
}

// These look like errant rows while the master cannot be asked.
func TestTransactionsOfOtherOriginsNeedNoConsent(t *testing.T) {
	marked := func(c *Case) { c.Chain.HighWater = gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-90") }
	for name, state := range map[string]change{
		"the candidate was a master before":  together(holds("abcd", strayOfB), func(c *Case) { c.Chain.Opened = strayOfB }),
		"a FLUSH was read":                   together(holds("bc", strayOfB), func(c *Case) { c.Chain.Burning = strayOfB }),
		"mysqlbinlog replayed at the master": holds("bcd", gtidset.Span(uuidOf(7), 1, 5000)),
	} {
		p := changed(t, marked, masterKilled, state)
		assert.Empty(t, p.HeldErrant("b").String(), name)
		assert.Equal(t, RuleMasterDead, p.Judge().Rule, name)
	}
	unread := changed(t, masterKilled, holds("bc", strayOfB))
	assert.Equal(t, RuleMasterDead, unread.Judge().Rule, "the plan reads them, for they may be a FLUSH")
}

func TestQuarantinedAckerLeavesTheProductUnprotected(t *testing.T) {
	p := changed(t, listed("b", quarantined), missed("cd", Refused, time.Minute))
	protected, why := p.Protection()
	assert.False(t, protected)
	assert.Contains(t, why, "b is quarantined")
}
