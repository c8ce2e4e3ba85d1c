package rebuild

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// A clean-up of privileges has taken from the replication account what a donor asks for.
func TestRebuildThatKeepsFailingBacksOffAndShowsMySQLsReason(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}})
	ctx := t.Context()
	e2e.AwaitWrites(t, s, 1)
	master, slave := s.Chain.At(testenv.Master), s.Chain.At(testenv.Slave)
	require.NoError(t, master.Exec(ctx, "REVOKE BACKUP_ADMIN ON *.* FROM repl@'%'"))
	require.NoError(t, slave.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "CREATE TABLE shop.stray (id INT PRIMARY KEY)"))
	require.NoError(t, s.Await(ctx, "a failed rebuild", func(p api.Product) bool { return p.Failing != nil }))

	code, out, errs := e2e.Command(t, s, "server", "add", "shop", slave.Name, slave.Addr(), "--yes")
	t.Log(out, errs)
	assert.Equal(t, 3, code)
	assert.Regexp(t, "the rebuild of "+slave.Name+` has failed \d times: .*BACKUP_ADMIN`, errs)

	var command string
	require.NoError(t, s.Await(ctx, "advice", func(p api.Product) bool {
		if r := p.Summary.Do.Request; r != nil && p.Failing != nil && p.Failing.Lasting {
			command = r.Command()
			assert.Contains(t, p.Problems()[0].Detail, "BACKUP_ADMIN")
		}
		return command != ""
	}))
	_, status, _ := e2e.Command(t, s, "status")
	t.Log(status)
	_, history, _ := e2e.Command(t, s, "history", "shop", "-n", "100")
	lines := slices.DeleteFunc(strings.Split(history, "\n"), func(line string) bool { return !strings.Contains(line, "rebuild") })
	assert.Less(t, len(lines), 20, history)

	require.NoError(t, master.Exec(ctx, "GRANT BACKUP_ADMIN ON *.* TO repl@'%'"))
	e2e.Command(t, s, append(strings.Fields(command)[1:], "--yes")...) // the next automatic try may come first
	e2e.AwaitHealthy(t, s)
	require.NoError(t, s.Await(ctx, "no failure", func(p api.Product) bool { return p.Failing == nil }))
	e2e.AssertNothingLost(t, s)
}
