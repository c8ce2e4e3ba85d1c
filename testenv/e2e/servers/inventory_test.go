package servers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestServersEnterTheInventoryOnceAndLeaveWithoutSemiSync(t *testing.T) {
	s := e2e.Borrow(t, stage.Options{Webs: -1})
	e2e.Spend(s) // a server gets another name, and the product is removed
	ctx := t.Context()
	master, slave := s.Chain.At(testenv.Master), s.Chain.At(testenv.Slave)
	require.NoError(t, master.Exec(ctx, "CREATE DATABASE sales"))
	e2e.AwaitHealthy(t, s)
	apply := func(text string, flags ...string) (int, string) {
		file := filepath.Join(t.TempDir(), "products.yaml")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, out, errs := e2e.Command(t, s, append([]string{"apply", "-f", file}, flags...)...)
		t.Log(out + errs)
		return code, regexp.MustCompile(`\s+`).ReplaceAllString(out+errs, " ")
	}
	semiSync := func(server *testenv.Server) (on bool) {
		const query = "SELECT @@rpl_semi_sync_replica_enabled OR @@rpl_semi_sync_source_enabled"
		require.NoError(t, server.DB().QueryRowContext(ctx, query).Scan(&on))
		return on
	}
	entry := func(name string, server *testenv.Server, seat string) string {
		return fmt.Sprintf("      - {name: %s, host: %s, port: %d, seat: %s}\n", name, server.Host, server.Port, seat)
	}

	// The slave is armed ahead. Once it has left, it could acknowledge for the next master unnoticed.
	require.True(t, semiSync(slave))
	three := regexp.MustCompile(`(?m)^.*name: `+slave.Name+`.*\n`).ReplaceAllString(s.Inventory(), "")
	code, said := apply(three, "--yes")
	require.Zero(t, code)
	assert.NotContains(t, said, "left to do")
	assert.False(t, semiSync(slave))

	require.NoError(t, slave.Renew(ctx))
	require.NoError(t, slave.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "CREATE DATABASE crm",
		"CREATE TABLE crm.people (id INT PRIMARY KEY)", "SET GLOBAL super_read_only = ON"))
	e2e.AwaitHealthy(t, s)
	second := "products:\n  crm:\n    servers:\n" + entry("a", slave, "master") + entry("b", master, "candidate")
	for says, text := range map[string]string{
		"has the address of " + master.Name + " of shop": second,
		"--replace-data": three + entry("db5", slave, "slave"),
	} {
		for _, flag := range []string{"--dry-run", "--yes"} {
			code, said := apply(text, flag)
			assert.Equal(t, e2e.ExitRefused, code)
			assert.Contains(t, said, says)
		}
	}
	require.NoError(t, slave.Exec(ctx, "SELECT * FROM crm.people"))
	code, out, errs := e2e.Command(t, s, "server", "add", "shop", "db5", slave.Addr(), "--yes", "--replace-data", "--wait",
		e2e.Timeout.String())
	require.Zero(t, code, out+errs)
	e2e.AwaitHealthy(t, s)

	// What failoverd switched on stays its own when a person sets mode observe first.
	e2e.Succeed(t, s, "mode", "shop", "observe")
	s.Chain.At(testenv.Dump).Kill()
	require.Eventually(t, func() bool { // a repair may still be open
		code, said = apply("products: {}\n", "--yes", "--prune")
		return code == e2e.ExitDone
	}, e2e.Timeout, time.Second)
	assert.Contains(t, said, "left to do: "+s.Chain.At(testenv.Dump).Name+" of shop")
	for _, server := range []*testenv.Server{master, slave, s.Chain.At(testenv.Candidate)} {
		assert.False(t, semiSync(server), server.Name)
	}
	soon, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	assert.NoError(t, master.Exec(soon, "DROP DATABASE sales"), "the master waits for nobody")
}
