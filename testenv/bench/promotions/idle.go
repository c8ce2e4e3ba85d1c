package promotions

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/stage"
)

// idleFor is how long idle watchers are observed.
const idleFor = 30 * time.Second

// measureIdle returns a sentence with the cost of a watcher while one chain of four servers is healthy and idle.
func measureIdle(ctx context.Context, binary string) (string, error) {
	s, err := stage.New(ctx, stage.Options{Binary: binary, Webs: -1})
	if err != nil {
		return "", err
	}
	defer s.Close()
	before := make([]harness.Use, len(s.Watchers))
	for i, w := range s.Watchers {
		if before[i], err = harness.UseOf(w.PID()); err != nil {
			return "", err
		}
	}
	if err := testenv.Pause(ctx, idleFor); err != nil {
		return "", err
	}
	leader := s.Leader(ctx)
	var lines []string
	for i, w := range s.Watchers {
		after, err := harness.UseOf(w.PID())
		if err != nil {
			return "", err
		}
		who := "another"
		if w == leader {
			who = "the leader"
		}
		lines = append(lines, fmt.Sprintf("%s %.0f MB and %.1f %%", who, float64(after.Resident)/(1<<20),
			100*(after.CPU-before[i].CPU).Seconds()/idleFor.Seconds()))
	}
	return "A watcher with one idle chain of four, resident memory and share of one core: " + strings.Join(lines, ", ") + ".", nil
}
