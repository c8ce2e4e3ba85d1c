package reach

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/promote"
)

// killServer has the server's guard kill mysqld. That is safer than fencing by SQL, which would commit the waiting transactions; the next
// start rolls them back. In a Fence plan, SQL fencing follows unless the kill is certain. It returns a history message.
func killServer(ctx context.Context, s stepContext) (string, error) {
	info, server, err := s.lookup(s.step.Server)
	if err != nil {
		return "", err
	}
	done := "failoverd killed mysqld on " + info.Name + " through its guard"
	if s.plan.Kind != promote.Fence {
		return done, s.Kill(ctx, info, s.plan.Why)
	}
	if facts, err := server.Status(ctx); err == nil && facts.SuperReadOnly { // it restarted since the plan was made
		return fenceServer(ctx, s)
	}
	if err := s.Kill(ctx, info, s.plan.Why); err != nil {
		_, failed := fenceServer(ctx, s)
		return fmt.Sprintf("not killed but fenced by SQL: %v", err), failed
	}
	if facts, err := server.Status(ctx); err == nil && facts.Open() {
		_, failed := fenceServer(ctx, s)
		return "still took writes after its guard reported the kill: fenced by SQL", failed
	}
	return done, nil
}
