package servertest

import (
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// busyServers has several facts in one world, for none of them disturbs the next.
func busyServers(b *bench) {
	throttle := topology.CommitDelay{}.Throttled(20 * time.Millisecond)
	b.ok(b.A.Server().SetCommitDelay(b.ctx(), throttle))
	b.becomes(Acked, b.A.Write("throttled"))
	assert.Equal(b, throttle, b.look(b.A).CommitDelay)

	b.ok(b.A.Server().SetSyncs(b.ctx(), false))
	assert.Equal(b, "1", b.look(b.A).Settings["sync_binlog"], "an open server is not relaxed")
	b.ok(b.B.Server().SetSyncs(b.ctx(), false))
	b.becomes(Acked, b.A.Write("relaxed"))
	b.sees(b.B, "relaxed")
	relaxed := b.look(b.B)
	assert.Equal(b, "0", relaxed.Settings["sync_binlog"])
	b.ok(b.B.Server().SetSyncs(b.ctx(), true))
	b.ok(b.B.Server().FlushLogs(b.ctx()))
	durable := b.look(b.B)
	assert.Equal(b, "1", durable.Settings["sync_binlog"])
	assert.Equal(b, "1", durable.Settings["innodb_flush_log_at_trx_commit"])
	assert.Equal(b, relaxed.Executed.String(), durable.Executed.String(), "the flush is in no binary log")

	b.revoke(b.B)
	b.waiting(b.A, "waits")
	before := b.look(b.A)
	_, logged, err := b.A.Server().Logged(b.ctx())
	b.ok(err)
	assert.EqualValues(b, 1, logged.Minus(before.Executed).Count(), "a commit that waits is logged")

	b.A.Kill()
	b.A.Start()
	after := b.look(b.A)
	assert.NotEqual(b, before.Process, after.Process)
	assert.Zero(b, after.CommitDelay)
	assert.Equal(b, relaxed.Process, b.look(b.B).Process)
	assert.NotEmpty(b, relaxed.Process)
}
