package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestVerifyNamesWhatAFilterLeftOut(t *testing.T) {
	s := newStage(t, stage.Options{Watchers: 1, Webs: 1, Rate: 20, Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}})
	ctx := t.Context()
	awaitWriting(t, s, 1)
	awaitHealth(t, s)
	master, slave := s.Master(ctx), s.Chain.At(testenv.Slave)
	exec := func(server *testenv.Server, statements ...string) {
		t.Helper()
		for _, statement := range statements {
			require.NoError(t, server.Exec(ctx, statement))
		}
	}
	expect := func(want int, text string, args ...string) {
		t.Helper()
		code, out, errs := command(t, s, append(args, s.Product)...)
		t.Log(args, "\n", out, errs)
		require.Equal(t, want, code)
		assert.Contains(t, out+errs, text)
	}
	filter := func(tables string) {
		t.Helper()
		exec(slave, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = ("+tables+")", "START REPLICA SQL_THREAD")
	}
	expect(exitDone, "paused", "pause", "--reason=the test stops an applier")
	expect(exitUnknown, "never compared", "verify", "--last")
	expect(exitUsage, "1 to 100", "verify", "--load=101")
	expect(exitRefused, "no comparison", "verify", "--cancel")
	const grant = "GRANT SELECT, LOCK TABLES ON *.* TO 'control'@'%';"
	exec(master, "CREATE TABLE shop.items (id INT PRIMARY KEY)", "REVOKE LOCK TABLES ON *.* FROM control")
	expect(exitRefused, grant, "verify")
	exec(master, grant)
	expect(exitDone, slave.Name+": equal", "verify")

	filter("shop.items")
	require.NoError(t, s.Await(ctx, "the doubt", func(api.Product) bool {
		_, out, _ := command(t, s, "history", s.Product, "-o", "json")
		return strings.Contains(out, "data doubted")
	}))
	expect(exitUnknown, "may still miss rows", "verify")
	exec(master, "INSERT INTO shop.items VALUES (7), (8)")
	expect(exitFailed, "`shop`.`items`: rows missing, `id` from 7 to 8", "verify")
	expect(exitFailed, `"kind": "rows-missing"`, "verify", "--last", "-o", "json")
	expect(exitDone, "data differs", "history", "-o", "json")

	filter("")
	require.NoError(t, withoutBinlog(ctx, slave, true, "INSERT INTO shop.items VALUES (7), (8)"))
	require.NoError(t, s.Await(ctx, "an equal result, once the watcher sees no filter", func(api.Product) bool {
		code, _, _ := command(t, s, "verify", s.Product)
		return code == exitDone
	}))
	expect(exitDone, s.Product, "resume")
	awaitHealth(t, s)
	nothingLost(t, s)
}
