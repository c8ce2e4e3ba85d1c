package topology

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// usual has a variable of each kind.
var usual = Variables{
	{Name: varPacket, Value: "67108864", Likeness: AtLeast},
	{Name: "sql_mode", Value: "ANSI", Likeness: Everywhere},
	{Name: VarCharacterSet, Value: "utf8mb4", Likeness: Everywhere | ForClone},
	{Name: VarCollation, Value: "utf8mb4_unicode_ci", Likeness: Everywhere | ForClone},
	{Name: "innodb_page_size", Value: "16384", Likeness: Everywhere | ForClone | AtStart},
	{Name: "transaction_isolation", Value: "READ-COMMITTED", Likeness: AtHeirs},
	{Name: "max_connections", Value: "900", Likeness: AtLeast},
	{Name: "local_infile", Value: "ON", Likeness: AtLeast},
	{Name: "max_execution_time", Value: "5000", Likeness: AtLeast | ZeroIsMost},
	{Name: "audit", Value: "audit.so", Means: "active", Likeness: Plugin | AtHeirs | AtStart},
}

// having gives servers the usual variables but for these, in pairs; "-" removes one.
func having(names string, pairs ...string) change {
	all := slices.Clone(usual)
	for pair := range slices.Chunk(pairs, 2) {
		i := slices.IndexFunc(all, func(v Variable) bool { return v.Name == pair[0] })
		if all[i].Value = pair[1]; pair[1] == "-" {
			all = slices.Delete(all, i, i+1)
		}
	}
	return at(names, func(f *Facts) { f.Variables = all })
}

func unlikeAt(p *Assessment, name string) (names []string) {
	for _, u := range p.Unlike(name) {
		names = append(names, u.Want.Name+"@"+u.At)
	}
	return names
}

func TestDifferenceIsNamedWhereItMatters(t *testing.T) {
	smaller := []string{"max_connections", "151", "transaction_isolation", "SERIALIZABLE", "audit", "-"}
	for name, try := range map[string]struct {
		change change
		server string
		want   []string
	}{
		"all alike":                 {having("b"), "b", nil},
		"another mode":              {having("b", "sql_mode", ""), "b", []string{"sql_mode@a"}},
		"another mode in backups":   {having("d", "sql_mode", ""), "d", []string{"sql_mode@a"}},
		"a smaller heir":            {having("c", smaller...), "c", []string{"transaction_isolation@a", "max_connections@a", "audit@a"}},
		"a smaller dump slave":      {having("d", smaller...), "d", nil},
		"a smaller one for reports": {together(having("c", smaller...), promotes("c", PromoteNever)), "c", nil},
		"higher limits":             {having("b", "max_connections", "1000", "max_execution_time", "0"), "b", nil},
		"a limit where none was":    {having("a", "max_execution_time", "0"), "b", []string{"max_execution_time@a"}},
		"less is allowed":           {having("b", "local_infile", "OFF"), "b", []string{"local_infile@a"}},
		"more is allowed":           {having("a", "local_infile", "OFF"), "b", nil},
		"one packet size too small": {having("abcd", varPacket, "1048576"), "d", []string{varPacket + "@"}},
		"too small, and smaller":    {having("b", varPacket, "1048576"), "b", []string{varPacket + "@a"}},
		"another series": {together(having("b", "sql_mode", "-", "audit", "-"), at("b", func(f *Facts) { f.Version = "26.7.0" })),
			"b", nil},
		"not known here":          {at("b", func(f *Facts) { f.Variables = nil }), "b", nil},
		"not known at the master": {together(having("b", "sql_mode", ""), at("a", func(f *Facts) { f.Variables = nil })), "b", nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := changed(t, having("abcd"), try.change)
			assert.Equal(t, try.want, unlikeAt(p, try.server))
			assert.Equal(t, try.want != nil, slices.ContainsFunc(p.Warnings(), func(w Warning) bool { return w.Server == try.server }))
			unread := changed(t, try.change, at("abcd", func(f *Facts) { f.Variables = nil }))
			assert.Equal(t, unread.Judge(), p.Judge())
			protected, why := p.Protection()
			assert.True(t, protected, why)
		})
	}
}

func TestStatusNamesSettingsOfServersInRotation(t *testing.T) {
	unsaved := at("b", func(f *Facts) { f.Variables[6].Unsaved = true })
	differs := together(having("acd"), having("b", "sql_mode", "", "audit", "-"), unsaved)
	warnings := changed(t, differs).Warnings()
	require.Len(t, warnings, 2)
	assert.Contains(t, warnings[0].Text, "b differs from master a in sql_mode, plugin audit")
	assert.Contains(t, warnings[1].Text, "a restart of b may change max_connections")
	assert.Empty(t, changed(t, differs, listed("b", func(s *Server) { s.Standing = Quarantined })).Warnings(), "it may be restored")
}

func TestFailoverPrefersAnHeirThatIsAlikeAtNoRisk(t *testing.T) {
	for name, try := range map[string]struct {
		change change
		want   string
	}{
		"the slave is alike":            {together(), "c"},
		"it differs in less":            {having("c", "sql_mode", ""), "c"},
		"it differs in something else":  {having("c", "local_infile", "OFF"), "b"},
		"it differs as much":            {having("c", "sql_mode", "", "max_connections", "151"), "b"},
		"its settings are not known":    {at("c", func(f *Facts) { f.Variables = nil }), "b"},
		"it is gone":                    {missed("c", Refused, time.Minute), "b"},
		"its applier lags":              {at("c", func(f *Facts) { f.Link.Drain = Duration(3 * time.Second) }), "b"},
		"its applier is stopped":        {at("c", func(f *Facts) { f.Link.SQL = Off }), "b"},
		"it would not be durable":       {set("c", "sync_binlog", "0"), "b"},
		"the inventory prefers another": {promotes("b", PromotePrefer), "b"},
		"it has much to fetch": {at("b", func(f *Facts) {
			f.Link.Received = f.Link.Received.Union(gtidset.Span(f.Link.SourceUUID, 1, 5000))
		}), "b"},
	} {
		t.Run(name, func(t *testing.T) {
			target, why := changed(t, having("acd"), having("b", "sql_mode", "", "max_connections", "151"), masterKilled, try.change).Target()
			assert.Equal(t, try.want, target, why)
		})
	}
}

func TestSlaveThatIsAlikeTakesTheSeatOfALostCandidate(t *testing.T) {
	slave := func(s *Server) { s.Seat, s.Zone = Slave, "elsewhere" }
	twoSlaves := together(having("abcd"), listed("c", slave), listed("d", slave))
	next, _ := changed(t, twoSlaves).nextCandidate(RuleCandidateLost)
	assert.Equal(t, "c", next.Name)
	next, _ = changed(t, twoSlaves, having("c", "sql_mode", "")).nextCandidate(RuleCandidateLost)
	assert.Equal(t, "d", next.Name)
	next, _ = changed(t, twoSlaves, having("c", "sql_mode", ""), promotes("c", PromotePrefer)).nextCandidate(RuleCandidateLost)
	assert.Equal(t, "c", next.Name)
}

// promotedUnlike is the chain after a promotion of b, which like c has another collation than a.
func promotedUnlike(t *testing.T, then ...change) *Assessment {
	t.Helper()
	differ := together(having("ad"), having("bc", VarCollation, "utf8mb4_0900_ai_ci"))
	before := changed(t, differ)
	after := before.Promoted("b", In, "")
	after.Last = &Promotion{From: "a", To: "b", Former: before.FormerValues("b")}
	return changed(t, differ, func(c *Case) { c.Chain = after }, together(then...))
}

func TestFormerMasterStaysTheReferenceUntilAPersonDecides(t *testing.T) {
	lost := []string{VarCollation + "@a"}
	p := promotedUnlike(t)
	assert.Equal(t, lost, unlikeAt(p, "b"))
	assert.Equal(t, lost, unlikeAt(p, "c"))
	assert.Empty(t, unlikeAt(p, "a"))
	assert.Contains(t, p.DescribeUnlike("b"), "b differs from former master a in collation_server")
	assert.Equal(t, p.Chain.Last.Former, p.FormerValues("c"), "a second promotion does not make it right")
	assert.Empty(t, p.FormerValues("a"))

	assert.Equal(t, lost, unlikeAt(promotedUnlike(t, sighted("a", func(s *Sighting) { s.Facts = nil })), "b"), "nobody has seen a")

	p = promotedUnlike(t, having("b"))
	assert.Empty(t, unlikeAt(p, "b"))
	assert.Equal(t, []string{VarCollation + "@b"}, unlikeAt(p, "c"))

	p = promotedUnlike(t, having("a", VarCollation, "utf8mb4_0900_ai_ci"))
	assert.Empty(t, unlikeAt(p, "b"))
	assert.Equal(t, []string{VarCollation + "@b"}, unlikeAt(p, "d"))

	found, news := p.Findings()
	assert.True(t, news)
	assert.Equal(t, []string{VarCollation}, found.Decided)
	away := together(having("a", VarCollation, "utf8mb4_0900_ai_ci"), func(c *Case) { c.Chain.Servers[3].Standing = Quarantined })
	found, _ = promotedUnlike(t, away).Findings()
	assert.Empty(t, found.Decided, "a may have its donor's value until the clone ends")
	assert.Empty(t, unlikeAt(promotedUnlike(t, away, func(c *Case) { c.Chain.Last = c.Chain.Last.Without([]string{VarCollation}) }), "b"))

	assert.Empty(t, unlikeAt(promotedUnlike(t, func(c *Case) { c.Chain.Servers = c.Chain.Servers[:3] }), "b"), "a was removed")
}

func TestCloneRecipientKeepsTheChainsValuesAndBorrowsTheDonors(t *testing.T) {
	assigned := func(p *Assessment, target, donor string) (out []string) {
		for _, a := range p.Replacement(target, donor).CloneAssignments() {
			out = append(out, a.Value+" "+strconv.FormatBool(a.Persist))
		}
		return out
	}
	all, latin := having("abcd"), []string{VarCharacterSet, "latin1", VarCollation, "latin1_bin"}
	assert.Empty(t, assigned(changed(t, all, having("c", "sql_mode", "", varPacket, "4194304")), "c", "d"))
	assert.Equal(t, []string{"utf8mb4_unicode_ci true"}, assigned(changed(t, all, having("c", latin...)), "c", "d"))
	assert.Equal(t, []string{"latin1_bin false"}, assigned(changed(t, all, having("d", latin...)), "c", "d"))
	assert.Equal(t, []string{"utf8mb4_unicode_ci true", "latin1_bin false"}, assigned(changed(t, all, having("cd", latin...)), "c", "d"))
	assert.Equal(t, []string{"67108864 true"}, assigned(changed(t, all, having("c", varPacket, "1048576")), "c", "d"))
	assert.Equal(t, []string{"2097152 true"}, assigned(changed(t, all, having("ac", varPacket, "1048576")), "c", "d"))
	assert.Equal(t, []string{"utf8mb4_0900_ai_ci false"}, assigned(promotedUnlike(t), "a", "c"), "the former master keeps its own")
}

func TestCloneIsRefusedForWhatCannotBeSetAtTheRecipient(t *testing.T) {
	donor, why := changed(t, having("abd"), having("c", "innodb_page_size", "8192")).Donor("c")
	assert.Empty(t, donor)
	assert.Contains(t, why, "at c put innodb_page_size = 16384 into my.cnf")

	donor, _ = changed(t, having("abc"), having("d", varPacket, "1048576")).Donor("c")
	assert.Equal(t, "b", donor)
	_, why = changed(t, having("abcd", varPacket, "1048576")).Donor("c")
	assert.Contains(t, why, "at a: run SET PERSIST max_allowed_packet = 2097152")
}

func TestCloneIsRefusedForSettingsAlsoIfAnotherWatchersProbeIsNewer(t *testing.T) {
	peersAreNewer := func(c *Case) {
		for name, own := range c.Views[0].Sightings {
			peers, facts := own, *own.Facts
			facts.Variables, peers.Facts = nil, &facts
			own.FactsAge += Duration(500 * time.Millisecond)
			c.Views[0].Sightings[name], c.Views[1].Sightings[name] = own, peers
		}
	}
	p := changed(t, having("a"), having("c", "innodb_page_size", "8192"), peersAreNewer)
	assert.Contains(t, JoinObjections(p.Replacement("c", "a").Objections()), "innodb_page_size")
}

func TestReplicaWithSourceSemiSyncIsRepaired(t *testing.T) {
	for _, name := range []string{"b", "c", "d"} {
		v := changed(t, at(name, func(f *Facts) { f.Source.Enabled = true })).Judge()
		assert.Equal(t, RuleReplicaAstray, v.Rule)
		assert.Equal(t, name, v.Server)
	}
}

// BenchmarkSettingsOfOneChain is what a tick of a controller and a status spend on the settings of four servers.
func BenchmarkSettingsOfOneChain(b *testing.B) {
	all := slices.Clone(usual)
	for i := range 80 {
		all = append(all, Variable{Name: "variable_number_" + strconv.Itoa(i), Value: "1", Likeness: AtLeast})
	}
	other := slices.Clone(all)
	other[1].Value = ""
	for name, replicas := range map[string]Variables{"unknown": nil, "alike": all, "unlike": other} {
		b.Run(name, func(b *testing.B) {
			c, view := Case{Watchers: 1, Chain: Chain{Policy: DefaultPolicy()}}, View{Sightings: map[string]Sighting{}}
			for i, seat := range seatOrder {
				facts := &Facts{Variables: replicas, ServerID: uint32(i + 1)}
				if seat == Master {
					facts.Variables = all
				}
				c.Chain.Servers = append(c.Chain.Servers, Server{Name: string(seat), Seat: seat, Standing: In})
				view.Sightings[string(seat)] = Sighting{Contact: Answered, Facts: facts}
			}
			c.Views = []View{view}
			p := c.Assess()
			for b.Loop() {
				p.Target()
				p.Warnings()
			}
		})
	}
}
