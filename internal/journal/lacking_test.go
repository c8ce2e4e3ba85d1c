package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

var threeServers = topology.Chain{Servers: []topology.Server{{Name: "a", Host: "a", Seat: topology.Master}, {Name: "b", Host: "b"},
	{Name: "c", Host: "c"}}}

func foundAlike(kind FindingKind) *Verification {
	found := []TableFinding{{Table: "`shop`.`orders`", Kind: kind}}
	return &Verification{Master: "a", Replicas: []ComparedReplica{{Server: "b", Result: DataDiffersAlike, Findings: found},
		{Server: "c", Result: DataDiffersAlike, Findings: found}}}
}

func TestOnlyMissingOrOtherRowsMakeReplicasLacking(t *testing.T) {
	for kind, lacks := range map[FindingKind]bool{RowsMissing: true, RowsDiffer: true, TableMissing: true, RowsExtra: false,
		TableExtra: false, ObjectMissing: false} {
		assert.Equal(t, lacks, len(foundAlike(kind).Difference(threeServers).Lacking) == 2, kind)
	}
}

func TestCloneOfTheMasterLacksNoRows(t *testing.T) {
	v := foundAlike(RowsMissing)
	assert.Equal(t, []string{"b", "c"}, v.afterClone(threeServers, "b", "c:0").Difference(threeServers).Lacking)
	cloned := v.afterClone(threeServers, "b", "a:0")
	assert.Equal(t, []string{"c"}, cloned.Difference(threeServers).Lacking)
	assert.Empty(t, cloned.afterClone(threeServers, "c", "b:0").Difference(threeServers).Lacking)
	assert.Len(t, v.Difference(threeServers).Lacking, 2, "a reader of the earlier state sees no change")
}

func TestCloneOfAReplicaThatLacksRowsLacksThemToo(t *testing.T) {
	for name, own := range map[string][]ComparedReplica{
		"it was doubted before": {{Server: "b", Result: DataDiffers}},
		"it was away":           {{Server: "b", Result: DataUnknown, Why: "it does not answer"}},
		"it is new":             nil,
	} {
		v := foundAlike(RowsMissing)
		v.Replicas = append(own, v.Replicas[1])
		cloned := v.afterClone(threeServers, "b", "c:0")
		assert.ElementsMatch(t, []string{"b", "c"}, cloned.Difference(threeServers).Lacking, name)
		assert.ElementsMatch(t, []string{"b", "c"}, cloned.afterClone(threeServers, "c", "b:0").Difference(threeServers).Lacking, name)
		assert.Equal(t, []string{"c"}, v.afterClone(threeServers, "b", "a:0").Difference(threeServers).Lacking, name)
	}
}

func TestServerThatIsRestoredFromTheBackupsOfALackingReplicaLacksRowsToo(t *testing.T) {
	restored := func(v *Verification) (*Product, topology.Server) {
		p := &Product{Chain: threeServers, Verification: v, Open: &promote.Progress{Plan: promote.Plan{Purpose: promote.TakesInRestored}}}
		p.Chain.UpdateServers(func(s *topology.Server) {
			if s.Name == "c" {
				s.Seat = topology.Dump
			}
		})
		p.applyStepEffect(promote.Step{Goal: promote.Standing, Server: "b", Standing: topology.Out}, promote.Note{}, time.Time{})
		b, _ := p.Chain.Server("b")
		return p, b
	}
	v := foundAlike(RowsMissing)
	v.Replicas = v.Replicas[1:]
	p, b := restored(v)
	assert.True(t, b.Uncompared)
	assert.ElementsMatch(t, []string{"b", "c"}, p.Verification.Difference(p.Chain).Lacking)
	_, b = restored(nil)
	assert.False(t, b.Uncompared, "nothing is known against the backups")
}

// promoted returns the product after b has taken over from a.
func promoted(v *Verification) *Product {
	after := threeServers
	after.Epoch = 2
	after.UpdateServers(func(s *topology.Server) { s.Seat = map[string]topology.Seat{"b": topology.Master}[s.Name] })
	p := &Product{Chain: threeServers, Verification: v, Open: &promote.Progress{Plan: promote.Plan{From: "a", Target: "b"}}}
	p.recordPromotion(after, time.Time{})
	return p
}

func TestReplicaGoesOnLackingRowsWhenARebuiltOneIsPromoted(t *testing.T) {
	for name, own := range map[string][]ComparedReplica{
		"it differed alike": foundAlike(RowsMissing).Replicas[:1],
		"it was doubted":    {{Server: "b", Result: DataDiffers}},
		"it is new":         nil,
	} {
		v := foundAlike(RowsMissing)
		v.Replicas = append(own, v.Replicas[1])
		p := promoted(v.afterClone(threeServers, "b", "a:0"))
		assert.Equal(t, &topology.Difference{Replicas: []string{"c"}, Lacking: []string{"c"}, Where: " in `shop`.`orders`"},
			p.Verification.Difference(p.Chain), name)
		cloned := p.Verification.afterClone(p.Chain, "a", "c:0")
		assert.ElementsMatch(t, []string{"a", "c"}, cloned.Difference(p.Chain).Lacking, name)
	}
}

func TestPromotionOfAServerThatMayLackRowsBlamesNoReplica(t *testing.T) {
	for compares, heir := range map[bool]ComparedReplica{
		false: foundAlike(RowsMissing).Replicas[0],
		true:  {Server: "b", Result: DataUnknown, Why: "it does not answer"},
	} {
		p := promoted(foundAlike(RowsMissing).withRow(heir))
		assert.True(t, p.Verification.Difference(p.Chain).FormerMaster)
		c, _ := p.Chain.Server("c")
		assert.Equal(t, compares, c.Uncompared, "it is compared unless it is known to be like the heir")
	}
}

func TestReplicaThatMissesAComparisonGoesOnLackingRows(t *testing.T) {
	next := Verification{Master: "a", Replicas: []ComparedReplica{{Server: "b", Result: DataUnknown, Why: "it does not answer"},
		{Server: "c", Result: DataEqual}}}
	assert.Equal(t, []string{"b"}, next.Keeping(foundAlike(RowsMissing)).Difference(threeServers).Lacking)
}

func TestHistoryTellsWhatPromotionsOfTheLastReleaseHavePersisted(t *testing.T) {
	promotion := func(product, text string) Entry {
		return Entry{Product: product, To: "b", Phases: []promote.Note{{Step: "closed a with b", Text: `x = "y"`}, {Step: "alike b", Text: text}}}
	}
	s := State{History: []Entry{promotion("shop", `time_zone = "+00:00", sql_mode = "A,B"`), promotion("blog", `autocommit = "OFF"`),
		promotion("shop", `time_zone is "+01:00" until the next start`)}}
	assert.Equal(t, []Persisted{{"b", "time_zone", "+00:00"}, {"b", "sql_mode", "A,B"}}, s.PersistedByPromotions("shop"))
}
