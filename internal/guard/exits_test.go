package guard

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
)

func TestJournalTellsWhyAProcessEnded(t *testing.T) {
	id := func(id string) string { return fmt.Sprintf(`{"MESSAGE_ID":%q}`, id) }
	exit := func(command, code, status string) string {
		return fmt.Sprintf(`{"MESSAGE_ID":%q,"COMMAND":%q,"EXIT_CODE":%q,"EXIT_STATUS":%q}`, unitProcessExit, command, code, status)
	}
	killed := exit("ExecStart", "killed", "9")
	for _, c := range []struct {
		want    string
		entries []string
	}{
		{" ", []string{id(unitStarted), exit("ExecStartPost", "exited", "1"), `{"MESSAGE":[255]}`}},
		{"kill ", []string{killed, id(unitStarted)}},
		{"kill ", []string{id(unitOutOfMemory), id(unitStarted), killed}},
		{"memory ", []string{id(unitOutOfMemory), killed}},
		{"memory ", []string{killed, id(unitOutOfMemory)}},
		{"stop ", []string{id(unitStopping), killed}},
		{"stop ", []string{killed, id(unitStarted), id(unitSucceeded)}},
		{"crash signal 11", []string{exit("ExecStart", "dumped", "11")}},
		{"error dump.yaml, line 3", []string{`{"MESSAGE":"failoverd: dump.yaml, line 3"}`, exit("ExecStart", "exited", "2")}},
	} {
		got := exitInJournal([]byte(strings.Join(c.entries, "\n")))
		assert.Equal(t, c.want, fmt.Sprintf("%s %s", got.Cause, got.Detail), c.entries)
	}
}

func TestErrorLogTellsOnlyOfTheLatestProcess(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "error.log"))
	require.NoError(t, err)
	defer log.Close()
	w := exitWatch{process: api.Mysqld}
	assert.Nil(t, w.explain(t.Context()), "no process was seen")
	for _, c := range []struct{ lines, want string }{
		{"mysqld got signal 11 ;\nQuery (7f): SELECT 'secret'\n", "crash signal 11"},
		{"[Server] /usr/sbin/mysqld: Shutdown complete\n", "stop "},
		{"", ""},
	} {
		cmd := exec.Command("cat")
		cmd.Stderr = log
		_, err := cmd.StdinPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		w.look(t.Context(), cmd.Process.Pid, "")
		_, err = log.WriteString(c.lines)
		require.NoError(t, err)
		require.NoError(t, cmd.Process.Kill())
		require.Error(t, cmd.Wait())
		for range 3 {
			w.look(t.Context(), 0, "")
		}
		got := ""
		if w.last != nil {
			got = fmt.Sprintf("%s %s", w.last.Cause, w.last.Detail)
		}
		assert.Equal(t, c.want, got)
	}
}
