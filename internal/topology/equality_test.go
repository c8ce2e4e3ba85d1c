package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestOnlySettingsThatChangeResultsAreADisparity(t *testing.T) {
	for name, try := range map[string]struct {
		has, want Variable
		copies    []Setting
		left      int
	}{
		"a mode":          {Variable{Value: ""}, Variable{Value: "ANSI", Likeness: Everywhere}, []Setting{{"v", "ANSI"}}, 0},
		"a passing value": {Variable{Value: "1"}, Variable{Value: "2", Likeness: AtHeirs, Unsaved: true}, []Setting{{"v", "2"}}, 0},
		"a lower limit":   {Variable{Value: "1"}, Variable{Value: "2", Likeness: AtLeast}, nil, 0},
		"one that cuts":   {Variable{Value: "1"}, Variable{Value: "2", Likeness: AtLeast | CutsResults}, []Setting{{"v", "2"}}, 0},
		"it cuts less":    {Variable{Value: "3"}, Variable{Value: "2", Likeness: AtLeast | CutsResults}, nil, 0},
		"a harmless one":  {Variable{Value: "1"}, Variable{Value: "2", Likeness: AtHeirs | KeepsResults}, nil, 0},
		"one of my.cnf":   {Variable{Value: "1"}, Variable{Value: "2", Likeness: Everywhere | AtStart}, nil, 1},
		"a secret":        {Variable{Value: ""}, Variable{Value: Hidden, Means: "ab12", Likeness: AtHeirs}, nil, 1},
	} {
		try.has.Name, try.want.Name = "v", "v"
		copies, left := Disparity{Settings: Variables{try.has}.UnlikeInResults(Variables{try.want}, "a")}.Copies()
		assert.Equal(t, try.copies, copies, name)
		assert.Len(t, left, try.left, name)
	}
}

func TestZoneOfAHostIsCopiedAsItsOffset(t *testing.T) {
	value, settable := Variable{Name: VarTimeZone, Value: "SYSTEM", Means: "+09:00"}.ValueElsewhere()
	assert.True(t, settable)
	assert.Equal(t, "+09:00", value)
	_, settable = Variable{Name: VarTimeZone, Value: "SYSTEM", Means: "+01:00 and +02:00"}.ValueElsewhere()
	assert.False(t, settable, "no offset has summer time")
}

func TestFailoverPrefersAnHeirWithTheMastersData(t *testing.T) {
	uncompared := func(name string) change { return listed(name, func(s *Server) { s.Uncompared = true }) }
	for name, try := range map[string]struct {
		change change
		want   string
	}{
		"the slave is compared":        {uncompared("b"), "c"},
		"a table could not be":         {listed("b", func(s *Server) { s.Unchecked = " in `shop`.`log`" }), "c"},
		"it lags a little":             {together(uncompared("b"), drains("c", 10*time.Second)), "c"},
		"it would take minutes":        {together(uncompared("b"), drains("c", 2*time.Minute)), "b"},
		"its applier stands still":     {together(uncompared("b"), at("c", func(f *Facts) { f.Link.Standstill = true })), "b"},
		"neither is compared":          {together(uncompared("b"), uncompared("c")), "b"},
		"data counts before a setting": {together(having("acd"), having("b", "sql_mode", ""), uncompared("c")), "b"},
	} {
		target, why := changed(t, try.change).Target()
		assert.Equal(t, try.want, target, "%s: %s", name, why)
	}
}

func TestRebuildAsksBeforeErasingWhatOnlyThatServerMayHave(t *testing.T) {
	target := func(change func(*Server)) func(*Replacement) {
		return func(r *Replacement) { change(&r.Chain.Servers[2]) }
	}
	differs := target(func(s *Server) { s.Doubt = &Suspicion{Differs: true} })
	alike := func(d Difference) func(*Replacement) { return func(r *Replacement) { r.Difference = &d } }
	for name, try := range map[string]struct {
		change         func(*Replacement)
		byRule, byHand bool // whether each is objected to
	}{
		"an ordinary former master": {func(r *Replacement) { r.Chain.Last = &Promotion{From: "c"} }, false, false},
		"never compared":            {target(func(s *Server) { s.Uncompared = true }), true, true},
		"compared in part":          {target(func(s *Server) { s.Unchecked = " in `shop`.`log`" }), true, true},
		"may lack rows":             {target(func(s *Server) { s.Doubt = &Suspicion{} }), false, false},
		"other values":              {differs, true, false},
		"more rows":                 {target(func(s *Server) { s.Doubt = &Suspicion{Differs: true, Surplus: true} }), true, true},
		"like all replicas":         {alike(Difference{Replicas: []string{"b", "c"}}), true, false},
		"with more rows, as all":    {alike(Difference{Replicas: []string{"b", "c"}, Surplus: true}), true, true},
		"the master that differed":  {alike(Difference{Replicas: []string{"c"}, FormerMaster: true}), true, true},
		"the master before an uncompared one": {func(r *Replacement) {
			differs(r)
			r.Chain.Last = &Promotion{From: "c", Unproved: true}
		}, true, true},
		"never compared, and empty": {func(r *Replacement) {
			r.Chain.Servers[2].Uncompared, r.Facts["c"] = true, Facts{}
		}, false, false},
	} {
		r := calm()
		facts := r.Facts["c"]
		facts.Databases = []string{"shop"}
		r.Facts["c"] = facts
		try.change(&r)
		assert.Equal(t, try.byRule, len(r.Objections()) > 0, name)
		r.Ordered, r.Agreed = true, true
		assert.Equal(t, try.byHand, len(r.Objections()) > 0, "%s, for a person who has agreed to something else", name)
		r.OwnKept = true
		assert.Empty(t, r.Objections(), name)
	}
}

func TestTablesThatTransactionsExplainAreNoServersOwn(t *testing.T) {
	extra := []string{"`old`.`a`", "`older`.`a`", "`shop`.`dropped`", "`shop`.`stray`", "`reports`.`daily`"}
	errant := Redefined{Created: []string{"`shop`.`stray`"}, Changed: []string{"`reports`.`daily`"}}
	missed := Redefined{Changed: []string{"`old`", "`shop`.`dropped`"}}
	assert.Equal(t, []string{"`older`.`a`", "`reports`.`daily`"}, OwnTables(extra, errant, missed))
}

func TestReplicaThatWasFoundEqualIsNotDoubtedForItsSource(t *testing.T) {
	differs := func(spares ...string) change {
		return listed("b", func(s *Server) { s.Doubt = &Suspicion{Why: "it differs", Differs: true, Spares: spares} })
	}
	assert.False(t, changed(t, differs("c")).Fails("c", ReqCompleteData))
	assert.True(t, changed(t, differs("d")).Fails("c", ReqCompleteData), "it was not compared")
	assert.True(t, changed(t, differs("c"), filterAt("b")).Fails("c", ReqCompleteData), "its source leaves rows out")
}
