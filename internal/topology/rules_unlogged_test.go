package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var dumpLoaded = at("a", func(f *Facts) {
	f.Purged = gtidset.Span(uuidOf(9), 1, 500)
	f.Executed = f.Executed.Union(f.Purged)
})

func TestPurgedGTIDsThatNeverArriveAreAnAlert(t *testing.T) {
	logsPurged := at("a", func(f *Facts) { f.Purged = f.Executed })
	for name, c := range map[string]struct {
		change change
		alert  bool
	}{
		"a dump":                   {dumpLoaded, true},
		"a dump at an idle master": {together(dumpLoaded, logsPurged), true},
		"a later dump of a known server": {together(dumpLoaded,
			at("bcd", func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(9), 1, 100)) })), true},
		"a dump loaded everywhere": {together(dumpLoaded,
			at("bcd", func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(9), 1, 500)) })), false},
		"a purge since the replicas' status probes": {together(logsPurged, at("a", func(f *Facts) {
			f.Purged = f.Purged.Union(gtidset.Span(f.UUID, 1, f.Executed.Last(f.UUID)+5))
			f.Executed = f.Purged.Union(gtidset.Span(f.UUID, 1, f.Executed.Last(f.UUID)+9))
		})), false},
		"what a rewind took back": {together(dumpLoaded, func(c *Case) { c.Chain.Retired = gtidset.Span(uuidOf(9), 1, 500) }), false},
	} {
		p := changed(t, c.change)
		protected, _ := p.Protection()
		assert.Equal(t, c.alert, p.Judge().Rule == RuleMasterUnlogged, name)
		assert.Equal(t, c.alert, !protected, name)
	}
	donor, _ := changed(t, dumpLoaded).Donor("c")
	assert.Equal(t, "a", donor)
}

func TestReplicaThatIsKnownToDifferIsNoDonor(t *testing.T) {
	differing := func(names ...string) change { return func(c *Case) { c.Difference = &Difference{Replicas: names} } }
	for want, c := range map[string]change{"d": differing("b"), "b": differing("d"), "a": differing("b", "d")} {
		donor, _ := changed(t, c).Donor("c")
		assert.Equal(t, want, donor)
	}
}

func TestReplicationFilterDisqualifiesOnlyIfItCanDropData(t *testing.T) {
	for filter, bars := range map[string]bool{
		"binlog_ignore_db = information_schema,performance_schema":  false,
		"replicate_ignore_db = sys":                                 false,
		`replicate_wild_ignore_table = performance\_schema.%,sys.%`: false,
		"binlog_ignore_db = performance_schema,mysql":               true,
		"binlog_do_db = sys":                                        true,
		"replicate_wild_ignore_table = sys%.%":                      true,
	} {
		p := changed(t, at("abcd", func(f *Facts) {
			if f.Partial = []string{filter}; filter[0] == 'b' {
				f.Unlogged = f.Partial
			}
		}))
		assert.Equal(t, bars, p.Barred("b", AsMaster) != nil, filter)
	}
}

func TestTransactionsOnServersWithSuspectDataDoNotCountAsLost(t *testing.T) {
	p := changed(t, marked, masterKilled, filterAt("bcd"))
	assert.False(t, p.MissingEverywhere().Empty())
	assert.True(t, p.HeldNowhere().Empty())
}

func TestRebuildNeedsConsentIfAFilterMayHideErrantRows(t *testing.T) {
	objections := func(filter string, errant gtidset.Set) string {
		p := changed(t, at("c", func(f *Facts) { f.Unlogged, f.Executed = []string{filter}, f.Executed.Union(errant) }))
		return JoinObjections(p.Replacement("c", "d").Objections())
	}
	errant := gtidset.Span(uuidOf(9), 1, 1)
	assert.Contains(t, objections("binlog_do_db = shop", errant), "may lack their rows (binlog_do_db = shop)")
	assert.Empty(t, objections("binlog_ignore_db = sys", errant))
	assert.Empty(t, objections("binlog_do_db = shop", gtidset.Set{}))
}

func TestAutomaticRebuildWaitsUntilTheBinlogFiltersAreKnown(t *testing.T) {
	for _, unsurveyed := range []bool{false, true} {
		p := changed(t, together(listed("c", func(s *Server) { s.Standing = Quarantined }),
			at("c", func(f *Facts) { f.Unsurveyed, f.Executed = unsurveyed, f.Executed.Union(gtidset.Span(uuidOf(9), 1, 1)) })))
		assert.Equal(t, unsurveyed, p.autoRebuildDonor("c") == "")
	}
}
