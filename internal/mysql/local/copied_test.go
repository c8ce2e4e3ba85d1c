package local

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

func TestACopiedValueYieldsOnlyToALaterChange(t *testing.T) {
	copied := Options{bufferPool: "268435456", "sql_mode": "ANSI", "wait_timeout": "60", "lower_case_table_names": "1",
		"character_set_server": "utf8mb4", "collation_server": "utf8mb4_bin"}
	record := Options{bufferPool: "256M", "sql_mode": ""}.Record()
	for name, c := range map[string]struct {
		own  Options
		want []string
	}{
		"nothing has changed":        {Options{bufferPool: "262144K", "sql_mode": ""}, nil},
		"a line has changed":         {Options{bufferPool: "512M", "sql_mode": ""}, []string{bufferPool}},
		"a line is new":              {Options{bufferPool: "256M", "wait_timeout": "5"}, []string{"wait_timeout"}},
		"a repeated line is gone":    {Options{}, []string{bufferPool}},
		"the data directory forbids": {Options{bufferPool: "256M", "lower_case_table_names": "0"}, nil},
		"the same character set":     {Options{bufferPool: "256M", "character_set_server": "utf8mb4"}, []string{"character_set_server"}},
		"another character set": {Options{bufferPool: "256M", "character_set_server": "latin1"},
			[]string{"character_set_server", "collation_server"}},
	} {
		assert.ElementsMatch(t, c.want, c.own.Yielding(copied, record, []string{"sql_mode"}), name)
	}
	own := Options{bufferPool: "512M", "sql_mode": ""}
	assert.Equal(t, []string{bufferPool}, own.Yielding(copied, "[mysqld]\n", []string{bufferPool}), "a file of 0.7.0 has no record")
}

func TestALineThatYieldsBecomesAComment(t *testing.T) {
	text := Yield("[mysqld]\nloose_a-b = 1\nc = 2\n# had a_b 0\n", []string{"a_b"})
	assert.Equal(t, "[mysqld]\n# left to my.cnf: loose_a-b = 1\nc = 2\n# had a_b 0\n", text)
	assert.Equal(t, text, Yield(text, []string{"a_b"}))
}

func TestEachSettingOfFailoverdIsItsOwnOrAdvised(t *testing.T) {
	for _, s := range ParseSettings(deploy.MyCnf) {
		if name := s.variableName(); name != "plugin_load_add" {
			assert.NotEqual(t, slices.Contains(variables.Advised, name), variables.IsOwn(name, s.Value), name)
		}
	}
}

func TestCopiedCollationStaysWhileItsCharacterSetDoes(t *testing.T) {
	own := Options{"character_set_server": "utf8mb4"}
	assert.Empty(t, own.Yielding(Options{"collation_server": "utf8mb4_bin"}, Options{}.Record(), nil))
}

func TestOptionMaySwitchAVariableOff(t *testing.T) {
	for line, want := range map[string][2]string{"--skip-log-bin": {"log_bin", "OFF"}, "disable_local_infile\r\n": {"local_infile", "OFF"},
		"--skip-name-resolve": {"skip_name_resolve", ""}, "--skip-slave-start=1": {"skip_replica_start", "1"},
		"--skip-local-infile=0": {"local_infile", "ON"}, "--enable-local-infile": {"local_infile", "ON"},
		"--enable-local-infile=0": {"local_infile", "OFF"}, "--enable-cascade-triggers=1": {"enable_cascade_triggers", "1"}} {
		name, value := OptionIn(line)
		assert.Equal(t, want, [2]string{name, value})
	}
}
