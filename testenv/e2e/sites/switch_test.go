package sites

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestPlannedSwitchesLoseNothing(t *testing.T) {
	var b *pair
	switches := 2
	if testenv.IsLong() {
		b = newPair(t, 3)
		switches = 20
	} else {
		b = borrowPair(t)
	}
	b.at(b.eu).Type("status shop")
	b.at(b.us).Type("status shop")
	code, out := b.at(b.eu).Type("failover shop --to-site eu --accept-data-loss --reason test --yes")
	assert.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, out, "two sites would write")
	from, to := b.us, b.eu
	for range switches {
		b.switchTo(from, to)
		from, to = to, from
	}
	b.judgeAll(from)
	if testenv.IsLong() { // beside other tests, a request may outlast the second that the proxies give it
		assert.Empty(t, b.load.Writes().Errors().Where(func(w ledger.Write) bool { return w.Client != sites.Pinned }))
	}
}

func TestPasswordsAreRotatedAtTheWritingSiteBeforeAndAfterASwitch(t *testing.T) {
	testenv.Long(t)
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	b := newPair(t, 2, func(o *stage.Options) { o.Issuer = true })
	const rotate = "passwords rotate shop --yes --wait 1m"
	for _, turn := range [][2]sites.Site{{b.us, b.eu}, {b.eu, b.us}} {
		writing, standby := turn[0], turn[1]
		code, out := b.at(standby).Type(rotate)
		assert.Equal(t, e2e.ExitRefused, code)
		assert.Contains(t, out, "does not write")
		b.at(writing).MustType(rotate)
		b.ready(writing, standby)
		b.switchTo(writing, standby)
	}
	b.judgeAll(b.us)
}

func TestPreparedXATransactionStopsTheDryRunAndTheSwitch(t *testing.T) {
	testenv.Long(t)
	b, ctx := newPair(t, 2), t.Context()
	client := e2e.Must(b.us.Master(ctx).DB().Conn(ctx))
	defer client.Close()
	for _, statement := range []string{"CREATE DATABASE cache", "CREATE TABLE cache.t (id INT PRIMARY KEY)",
		"XA START 'x'", "INSERT INTO cache.t VALUES (1)", "XA END 'x'", "XA PREPARE 'x'"} {
		e2e.Must(client.ExecContext(ctx, statement))
	}

	code, out := b.at(b.us).Type("switchover shop --to-site eu --dry-run")
	assert.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, out, "master us1: XA RECOVER lists 1 transaction")
	e2e.Must(b.us.Client.SiteSwitchover(ctx, "shop", api.SiteRequest{To: "eu"}))
	b.awaitLog(b.us, "XA RECOVER lists 1 transaction")
	b.ready(b.us, b.eu)

	e2e.Must(client.ExecContext(ctx, "XA COMMIT 'x'"))
	b.at(b.us).MustType("switchover shop --to-site eu --dry-run")
	b.switchTo(b.us, b.eu)
	b.judgeAll(b.eu)
}

func TestSwitchRunsHooksAndKeepsEventsDisabled(t *testing.T) {
	testenv.Long(t)
	dir, ctx := t.TempDir(), t.Context()
	hook, veto := filepath.Join(dir, "hook"), filepath.Join(dir, "hook.veto")
	require.NoError(t, os.WriteFile(hook, []byte("#!/bin/sh\necho $FAILOVERD_MOMENT-$FAILOVERD_SITE_ROLE >>$0.log; test ! -e $0.veto\n"),
		0o755))
	b := newPair(t, 2, func(o *stage.Options) {
		o.Watcher = fmt.Sprintf("hooks: [{name: b, moment: before, command: [%s], required: true}, {name: a, moment: after, command: [%[1]s]}]\n",
			hook)
	})
	b.must(os.WriteFile(veto, nil, 0o600))
	_, out := b.at(b.us).Type("switchover shop --to-site eu --yes")
	assert.Contains(t, out, "the hook b says no")
	b.must(os.Remove(veto))
	b.ready(b.us, b.eu)

	const status = "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME = 'cleanup'"
	const recorded = "SELECT COUNT(*) FROM failoverd.sites WHERE record LIKE '%shop.cleanup%'"
	b.at(b.us).SQL(b.us.Master(ctx), "CREATE EVENT shop.cleanup ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM shop.ledger")
	b.at(b.eu).AwaitValue(b.eu.Master(ctx), recorded, "1")
	b.switchTo(b.us, b.eu)
	b.at(b.eu).AwaitValue(b.eu.Master(ctx), status, "DISABLED")
	assert.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.ElementsMatch(c, []string{"before-standby", "before-standby", "after-standby", "after-writing"},
			strings.Fields(string(e2e.Must(os.ReadFile(hook+".log")))))
	}, time.Minute, 100*time.Millisecond)
	b.judgeAll(b.eu)

	b.at(b.us).AwaitValue(b.us.Master(ctx), recorded+" AND site = 'eu'", "1")
	b.must(sites.Link((*testenv.Chain).Cut, b.us, b.eu))
	b.awaitRule(b.us, topology.RuleFeedBroken, "does not answer")
	b.at(b.us).MustType("failover shop --to-site us --accept-data-loss --reason gone --yes")
	b.at(b.us).AwaitValue(b.us.Master(ctx), status, "DISABLED")
}
