package sites

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
)

func TestPlannedSwitchesLoseNothing(t *testing.T) {
	switches, servers := 2, 2
	if testenv.IsLong() {
		switches, servers = 20, 3
	}
	b := newBed(t, servers)
	b.run(b.eu, "status shop")
	b.run(b.us, "status shop")
	code, out := b.run(b.eu, "failover shop --to-site eu --accept-data-loss --reason test --yes")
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

func TestStandbysTruncateOfAMemoryTableIsNotReplayedAfterASwitch(t *testing.T) {
	testenv.Long(t)
	b, ctx := newBed(t, 2), t.Context()
	writer, standby := b.us.Master(ctx), b.eu.Master(ctx)
	b.must(writer.Exec(ctx, "CREATE DATABASE cache"))
	b.must(writer.Exec(ctx, "CREATE TABLE cache.t (id INT PRIMARY KEY) ENGINE = MEMORY"))
	b.must(standby.AwaitApplied(ctx, e2e.Executed(t, writer).String()))
	b.do(b.eu, "pause shop --reason restart")
	b.must(standby.Restart(ctx))
	b.must(standby.Exec(ctx, "SELECT * FROM cache.t"))
	b.do(b.eu, "resume shop")
	b.must(b.eu.Await(ctx, "the TRUNCATE to be read", func(api.Product) bool {
		return strings.Contains(b.eu.Watchers[0].Output(), "changed nothing")
	}))
	b.must(writer.Exec(ctx, "ALTER TABLE cache.t ENGINE = InnoDB"))
	b.must(writer.Exec(ctx, "INSERT INTO cache.t VALUES (1), (2), (3)"))
	b.ready(b.us, b.eu)

	b.switchTo(b.us, b.eu)

	b.judgeAll(b.eu)
	var rows int
	b.must(writer.DB().QueryRowContext(ctx, "SELECT COUNT(*) FROM cache.t").Scan(&rows))
	assert.Equal(t, 3, rows)
}
