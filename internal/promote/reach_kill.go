package promote

import (
	"context"
	"fmt"
)

// killServer has the guard kill mysqld. That is the better fence: SQL would commit the waiting transactions, while the next start rolls
// them back. In a fence plan, the SQL fence follows unless the kill is certain.
func killServer(ctx context.Context, s stepContext) (string, error) {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	done := "failoverd killed mysqld on " + info.Name + " through its guard"
	if s.plan.Kind != Fence {
		return done, s.Kill(ctx, info, s.plan.Why)
	}
	if facts, err := server.Look(ctx); err == nil && facts.SuperReadOnly { // it restarted since the plan was made
		return fenceServer(ctx, s)
	}
	if err := s.Kill(ctx, info, s.plan.Why); err != nil {
		_, failed := fenceServer(ctx, s)
		return fmt.Sprintf("not killed but fenced by SQL: %v", err), failed
	}
	if facts, err := server.Look(ctx); err == nil && facts.Open() {
		_, failed := fenceServer(ctx, s)
		return "still took writes after its guard reported the kill: fenced by SQL", failed
	}
	return done, nil
}
