package settings

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// twoServers is master db1 and replica db2, with these versions of MySQL.
func twoServers(master, replica string) *topology.Assessment {
	return topology.Case{
		Chain: topology.Chain{Servers: []topology.Server{{Name: "db1", Seat: topology.Master}, {Name: "db2", Seat: topology.Candidate}}},
		Views: []topology.View{{Sightings: map[string]topology.Sighting{
			"db1": {Facts: &topology.Facts{Version: master}}, "db2": {Facts: &topology.Facts{Version: replica}}}}}}.Assess()
}

func settingRow(name string, now, next api.Option, changes bool, replica api.Option) api.Setting {
	master := api.SettingAt{Server: "db1", Now: now, Next: next, Changes: changes}
	return api.Setting{Name: name, Servers: []api.SettingAt{master, {Server: "db2", Now: replica}}}
}

func TestValueIsGivenUpOnlyIfTheMastersFilesHadItAndHaveAnother(t *testing.T) {
	cnf := func(value string) api.Option { return api.Option{Value: value, From: api.FromMyCnf} }
	global := api.Option{Value: "old", From: api.FromGlobal}
	untraced := api.Option{Value: "old", From: api.FromDefault}
	usual := api.Option{Value: "usual", From: api.FromDefault}
	for name, try := range map[string]struct {
		now, next, replica api.Option
		changes, unsaved   bool
		version            string
		givenUp, ahead     bool
	}{
		"a changed line":            {now: cnf("old"), next: cnf("new"), replica: cnf("new"), changes: true, givenUp: true, ahead: true},
		"the replica has a third":   {now: cnf("old"), next: cnf("new"), replica: cnf("odd"), changes: true, givenUp: true},
		"only the replica's line":   {now: cnf("old"), next: cnf("old"), replica: cnf("new")},
		"a SET GLOBAL":              {now: global, next: cnf("new"), replica: cnf("new"), changes: true, unsaved: true},
		"a SET SESSION":             {now: global, next: cnf("new"), replica: cnf("new"), changes: true, givenUp: true, ahead: true},
		"a line that is gone":       {now: untraced, next: untraced, replica: usual, givenUp: true, ahead: true},
		"another version's default": {now: untraced, next: untraced, replica: usual, version: "9.7.4"},
	} {
		table := api.ProductSettings{Variables: []api.Setting{settingRow("sql_mode", try.now, try.next, try.changes, try.replica)}}
		found := givenUpIn(table, twoServers("", try.version), topology.Variables{{Name: "sql_mode", Value: "old", Unsaved: try.unsaved}})
		assert.Equal(t, try.givenUp, len(found) == 1, name)
		assert.Equal(t, try.ahead, len(found) == 1 && len(found[0].Ahead) == 1, name)
	}
}

func TestCollationIsGivenUpWithItsCharacterSet(t *testing.T) {
	implied := api.Option{Value: "latin1_swedish_ci", From: api.FromDefault}
	wide := api.Option{Value: "utf8mb4", From: api.FromMyCnf}
	table := api.ProductSettings{Variables: []api.Setting{
		settingRow(topology.VarCharacterSet, api.Option{Value: "latin1", From: api.FromMyCnf}, wide, true, wide),
		settingRow(topology.VarCollation, implied, implied, false, api.Option{Value: "utf8mb4_0900_ai_ci", From: api.FromDefault})}}
	disputed := topology.Variables{{Name: topology.VarCharacterSet, Value: "latin1"}, {Name: topology.VarCollation, Value: implied.Value}}
	assert.Contains(t, givenUpIn(table, twoServers("", ""), disputed),
		topology.GivenUp{Server: "db1", Name: topology.VarCollation, Value: implied.Value, Next: "that of utf8mb4", Ahead: []string{"db2"}})

	table.Variables[0].Servers[0].Changes = false
	assert.Empty(t, givenUpIn(table, twoServers("", ""), disputed), "only the replica's file has changed")
}

func TestDoctorNamesWhatAnEarlierPromotionHasPersistedWhileThatLasts(t *testing.T) {
	persisted := []journal.Persisted{{Server: "db1", Name: "time_zone", Value: "+00:00"}}
	findings := func(next api.Option) []api.Finding {
		row := settingRow("time_zone", next, next, false, next)
		row.Servers[0].Overrides = new("+09:00")
		values, found := stillPersisted("shop", persisted, api.ProductSettings{Variables: []api.Setting{row}})
		assert.Len(t, values, len(found), "no repair spreads it")
		return found
	}
	found := findings(api.Option{Value: "+00:00", From: api.FromPersist})
	if assert.Len(t, found, 1) {
		assert.Equal(t, "time_zone = +00:00, persisted by a promotion of failoverd 0.8.0 (my.cnf: +09:00)", found[0].Found)
		assert.Equal(t, "failoverd settings shop --reset time_zone", found[0].Fix)
	}
	assert.Empty(t, findings(api.Option{Value: "+00:00", From: api.FromMyCnf}), "it was handed back")
	assert.Empty(t, findings(api.Option{Value: "+00:00", From: api.FromInventory}), "a person wants it")
	assert.Empty(t, findings(api.Option{Value: "+01:00", From: api.FromPersist}), "a person has persisted another")
}
