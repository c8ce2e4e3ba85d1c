package reach

import (
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/topology"
)

// resetSemiSync switches semi-sync off at a master whose commits bypass it. The Writable step switches it on again. MySQL takes up to a
// second for that, so the master is read-only meanwhile, unless a long statement prevents it. It returns a history message.
func resetSemiSync(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	if err != nil || !facts.Source.On {
		return "", err
	}
	err = server.SetSuperReadOnly(ctx, true)
	if err == nil {
		return "", server.SetSourceSemiSync(ctx, 0)
	}
	if errors.Is(err, topology.ErrUnreachable) {
		return "", err
	}
	// A commit that waits prevents read_only too, and switching semi-sync off would acknowledge it.
	bypassed, err := nextCommitBypasses(ctx, server)
	if err != nil || !bypassed {
		return "its commits wait again", err
	}
	return "it stayed writable, for a long statement runs there", server.SetSourceSemiSync(ctx, 0)
}

// nextCommitBypasses commits an empty transaction, and reports whether that passed without an acknowledgement.
func nextCommitBypasses(ctx context.Context, server Server) (bool, error) {
	before, err := server.Status(ctx)
	if err != nil || before.Source.Waiting > 0 {
		return false, err
	}
	if err := server.Nudge(ctx); err != nil {
		return false, err
	}
	after, err := server.Status(ctx)
	unasked, _ := after.AckCounts.Unasked(before.AckCounts)
	return unasked > 0 && after.Source.Waiting == 0, err
}
