package servertest

import (
	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Strayer is a Node that can commit a transaction of its own while it is closed: one
// that a server writes in spite of super_read_only, or a row.
type Strayer interface {
	Stray(harmless bool)
}

func strays(b *bench) {
	b.becomes(Acked, b.A.Write("v"))
	b.caughtUp(b.B, b.A)
	b.caughtUp(b.C, b.B)
	b.B.(Strayer).Stray(true)
	b.caughtUp(b.C, b.B)
	own := b.look(b.B).Executed.Minus(b.look(b.A).Executed)
	assert.EqualValues(b, 1, own.Count())
	for _, n := range []Node{b.B, b.C} {
		what, err := n.Server().Change(b.ctx(), own)
		b.ok(err)
		assert.Empty(b, what, n.Place().Name)
	}
	what, err := b.B.Server().Change(b.ctx(), gtidset.Span(b.look(b.B).UUID, 100, 100))
	b.ok(err)
	assert.NotEmpty(b, what, "it never had that")

	b.rearm(b.B, b.A) // from now on its source knows that it has the transaction
	b.ok(b.A.Server().Burn(b.ctx(), own))
	assert.True(b, b.look(b.A).Executed.Contains(own))
	b.becomes(Acked, b.A.Write("w"))
	b.sees(b.C, "w")

	b.C.(Strayer).Stray(false)
	rows := b.look(b.C).Executed.Minus(b.look(b.B).Executed)
	assert.EqualValues(b, 1, rows.Count())
	what, err = b.C.Server().Change(b.ctx(), rows.Union(own))
	b.ok(err)
	assert.Contains(b, what, rows.String())

	// A read-only server passes over another's errant transaction: by an empty one, or without a trace in its binary log.
	b.ok(b.B.Server().Burn(b.ctx(), rows))
	assert.True(b, b.look(b.B).Executed.Contains(rows))
	unlogged := gtidset.Span(b.look(b.B).UUID, 100, 101)
	b.ok(b.C.Server().SkipGTIDs(b.ctx(), unlogged))
	assert.True(b, b.look(b.C).Purged.Contains(unlogged))
	assert.True(b, b.look(b.C).SuperReadOnly)
}
