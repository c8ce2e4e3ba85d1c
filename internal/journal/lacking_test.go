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
