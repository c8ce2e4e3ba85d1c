package servertest

import (
	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

// feed makes C a standby's master that is fed from source.
func (b *bench) feed(source Node) {
	b.Helper()
	b.ok(b.C.Server().DropRelayLog(b.ctx()))
	addr := source.Place().Addr()
	b.ok(b.C.Server().Feed(b.ctx(), topology.PeerServer(addr), topology.Peer{Name: "us"}))
	b.eventually(b.C, "the feed should run", func(f topology.Facts) bool {
		return f.Feed != nil && f.Feed.IO == topology.On && f.Feed.SQL == topology.On && f.Feed.SourceAddr == addr
	})
}

func feeds(b *bench) {
	standby := b.C.Server()
	b.ok(standby.StopFeed(b.ctx()))
	b.ok(standby.DropFeed(b.ctx()))
	assert.Equal(b, topology.On, b.look(b.C).Link.IO, "without a feed they do nothing")

	b.feed(b.B)
	b.ok(standby.ForgetSource(b.ctx()))
	b.becomes(Acked, b.A.Write("v"))
	b.caughtUp(b.C, b.A)
	fed := b.look(b.C)
	assert.Nil(b, fed.Link)
	assert.Empty(b, fed.Channels)
	assert.False(b, fed.Feed.Received.Empty())

	b.ok(standby.StopFeed(b.ctx()))
	stopped := b.look(b.C).Feed
	assert.Equal(b, topology.Off, stopped.IO)
	assert.Equal(b, topology.On, stopped.SQL)

	baton := topology.Baton{Term: 4}.Next("eu")
	b.ok(b.A.Server().SetSuperReadOnly(b.ctx(), true))
	b.ok(b.A.Server().Burn(b.ctx(), baton.GTID()))
	b.feed(b.A)
	b.ok(standby.WaitExecuted(b.ctx(), baton.GTID(), soon))
	b.ok(standby.Burn(b.ctx(), baton.Next("us").GTID()))
	b.ok(standby.DropFeed(b.ctx()))
	after := b.look(b.C)
	assert.Nil(b, after.Feed)
	assert.True(b, after.SuperReadOnly)
	assert.Equal(b, baton.Next("us"), baton.Highest(after.Executed))
}

func feedEndsWithProcess(b *bench) {
	b.feed(b.B)
	b.C.Kill()
	b.becomes(Acked, b.A.Write("v"))
	b.C.Start()
	assert.Error(b, b.C.Server().WaitExecuted(b.ctx(), b.look(b.A).Executed, still))
	assert.NotEqual(b, topology.On, b.look(b.C).Feed.IO)
	b.feed(b.B)
	b.sees(b.C, "v")
}
