package variables

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestValueIsUnsavedOnlyIfAPersonSetItAndARestartMayUndoIt(t *testing.T) {
	const global, session = "max_allowed_packet", "time_zone"
	type values = map[string]string
	set := func(name, value string, restored ...string) answer {
		a := answer{values: values{name: value}, changes: map[string]change{name: {At: "10:00", Other: true}}}
		for _, at := range restored {
			a.changes[restoreStamp] = change{At: at}
		}
		return a
	}
	persisted := func(a answer, value string) answer {
		a.persisted = values{global: value, session: value}
		return a
	}
	recorded := func(a answer) answer {
		a.statements = values{session: "10:00"}
		return a
	}
	started, own := answer{values: values{global: "1"}}, set(global, "2")
	own.changes[global] = change{At: "10:00"}
	for title, try := range map[string]struct {
		answers []answer
		want    bool
	}{
		"from my.cnf":                     {[]answer{started}, false},
		"SET GLOBAL":                      {[]answer{set(global, "2"), set(global, "2")}, true},
		"unlike my.cnf":                   {[]answer{started, set(global, "2")}, true},
		"back to my.cnf":                  {[]answer{started, set(global, "2"), set(global, "1")}, false},
		"SET PERSIST":                     {[]answer{set(global, "2"), persisted(set(global, "2"), "2")}, false},
		"handed back by failoverd":        {[]answer{persisted(set(global, "3"), "3"), own, own}, false},
		"handed back, for sessions too":   {[]answer{persisted(set(session, "3"), "3"), recorded(set(session, "1")), set(session, "1")}, false},
		"RESET PERSIST, for sessions too": {[]answer{persisted(set(session, "3"), "3"), set(session, "3")}, true},
		"RESET PERSIST of its value":      {[]answer{persisted(own, "2"), own, own}, true},
		"SET GLOBAL after it":             {[]answer{started, persisted(set(global, "2"), "2"), persisted(set(global, "1"), "2")}, true},
		"persisted in another spelling":   {[]answer{persisted(started, "0x1"), persisted(started, "0x1")}, false},
		"SET PERSIST_ONLY":                {[]answer{started, persisted(started, "3"), persisted(started, "3")}, true},
		"SET PERSIST after it":            {[]answer{started, persisted(started, "3"), persisted(set(global, "1"), "1")}, false},
		"RESET PERSIST":                   {[]answer{persisted(started, "1"), started, started}, true},
		"by failoverd":                    {[]answer{own}, false},
		"put back by a restore":           {[]answer{set(global, "2", "10:01")}, false},
		"seen during a restore":           {[]answer{set(session, "2", "10:01"), set(session, "1", "10:02")}, false},
		"SET GLOBAL after a restore":      {[]answer{set(global, "2", "09:00")}, true},
		"SET SESSION":                     {[]answer{set(session, "1"), set(session, "1")}, false},
		"SET GLOBAL is seen by its value": {[]answer{set(session, "1"), set(session, "2")}, true},
		"or by its digest":                {[]answer{recorded(set(session, "1")), set(session, "1")}, true},
		"the digest is a restore's":       {[]answer{recorded(set(session, "1", "10:01"))}, false},
	} {
		t.Run(title, func(t *testing.T) {
			var now topology.Variables
			var known run
			for _, a := range try.answers {
				now, known = a.variables(known)
			}
			assert.Equal(t, try.want, now[0].Unsaved)
		})
	}
}

func TestValuesWithOneEffectMeanTheSame(t *testing.T) {
	for _, try := range [][4]string{
		{topology.VarTimeZone, "SYSTEM", "00:00 and 00:00", "+00:00"},
		{topology.VarTimeZone, "America/St_Johns", "-03:30 and -02:30", "-03:30 and -02:30"},
		{topology.VarCollation, "utf8_general_ci", "", "utf8mb3_general_ci"},
		{topology.VarCharacterSet, "utf8", "", "utf8mb3"},
		{topology.VarCharacterSet, "utf8mb4", "", ""},
		{dataFilePath, "ibdata1:10M:autoextend", "", "ibdata1:autoextend"},
		{dataFilePath, "/srv/a/ibdata1:1G;/srv/b/ibdata2:110M:autoextend:max:9G", "", "ibdata1:1G;ibdata2:autoextend"},
		{dataFilePath, "ibdata1:110M", "", ""},
	} {
		assert.Equal(t, try[3], answer{values: map[string]string{try[0]: try[1]}, offsets: try[2]}.meaning(try[0]))
	}
}

func TestCharacterSetIsSavedWithItsCollation(t *testing.T) {
	a := answer{values: map[string]string{topology.VarCharacterSet: "latin1", topology.VarCollation: "latin1_bin"},
		statements: map[string]string{topology.VarCharacterSet: "10:00"}, changes: map[string]change{topology.VarCharacterSet: {At: "10:00"}}}
	now, known := a.variables(run{})
	assert.True(t, now[0].Unsaved)
	a.persisted = map[string]string{topology.VarCollation: "latin1_bin"}
	now, _ = a.variables(known)
	assert.False(t, now[0].Unsaved)
}

func TestInitConnectIsComparedWithoutItsText(t *testing.T) {
	read := func(value string) topology.Variable {
		now, _ := answer{values: map[string]string{InitConnect: value}}.variables(run{})
		return now[0]
	}
	one := read("SET @key = 'sesame'")
	assert.NotContains(t, one.Value+one.Means, "sesame")
	assert.NotEqual(t, one.Means, read("SET @key = 'other'").Means)
	assert.Equal(t, "SET PERSIST init_connect = @@GLOBAL.init_connect", Statement(topology.Assignment{Variable: one, Persist: true}))
	assert.Equal(t, "SET PERSIST init_connect = ''", Statement(topology.Assignment{Variable: read(""), Persist: true}))
}

func TestEqualServersShareTheirVariables(t *testing.T) {
	read := func(value string) topology.Variables {
		now, _ := answer{values: map[string]string{"sql_mode": value}}.variables(run{})
		return now
	}
	assert.Same(t, &read("ANSI")[0], &read("ANSI")[0])
	for i := range mostKnown + 1 {
		value := string(rune('a' + i))
		require.Equal(t, value, read(value)[0].Value)
	}
	assert.LessOrEqual(t, len(known.sets), mostKnown)
}

// BenchmarkReading is what a watcher spends on the variables in one survey of one server.
func BenchmarkReading(b *testing.B) {
	values := map[string]string{}
	for _, name := range Names(func(v Variable) bool { return v.Alike != 0 }) {
		values[name] = "67108864"
	}
	text, err := json.Marshal(values)
	require.NoError(b, err)
	var r run
	for b.Loop() {
		var a answer
		require.NoError(b, json.Unmarshal(text, &a.values))
		_, r = a.variables(r)
	}
	b.ReportMetric(float64(len(r.starts)), "variables")
}
