package deploy

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestRewindDropInBlocksMySQLStartOnlyAfterAKilledRewind runs what mysqld-rewind.conf runs before each start, and after it.
func TestRewindDropInBlocksMySQLStartOnlyAfterAKilledRewind(t *testing.T) {
	for name, c := range map[string]struct {
		program        string // empty: it is not installed
		env            string
		starts, marked bool
	}{
		"it did its part":       {`touch "$3"`, guardEnv, true, true},
		"no watcher answered":   {"exit 0", guardEnv, true, false},
		"it is set up wrong":    {"exit 2", guardEnv, true, false},
		"it was killed":         {"kill -9 $$", guardEnv, false, false},
		"it has no certificate": {"kill -9 $$", "", true, false},
		"it is not installed":   {"", guardEnv, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			in := newDropIn(t, "mysqld-rewind.conf", `echo "$2" >>"$CALLS"`).with(c.program, c.env)
			in.write("run/failoverd-rewind.mysql", "of the last start")
			require.Equal(t, c.starts, in.run("ExecStartPre", 0) == nil)
			require.NoError(t, in.run("ExecStartPost", 0))
			assert.Contains(t, in.calls(), "'failoverd-rewind-2'")
			assert.Equal(t, c.marked, in.called("'failoverd-rewind'"))
		})
	}
}
