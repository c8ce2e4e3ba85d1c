package promote

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology"
)

// freed closes the server if it had to do anything: a later step opens it.
func freed(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.look(ctx)
	switch {
	case err != nil:
		return "", err
	case facts.LoginsHeldBy != "":
		return "let go what " + facts.LoginsHeldBy + " had done", server.FreeLogins(ctx)
	case facts.Source.Waiting > 0 && (facts.ConnectionsFull || s.plan.Rule == topology.RuleCloneBlocked):
		return "cut off the clients whose commits waited", server.FreeLogins(ctx)
	}
	return "", nil
}
