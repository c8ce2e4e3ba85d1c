// Package promotions runs every script of the demo several times, each on a new deployment. It must not have scenarios of its own.
package promotions

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	runs := f.Int("runs", 10, "how often each script runs")
	scripts := f.String("scripts", "switchover,kill-master,freeze-master,kill-candidate,kill-leader-and-master", "which scripts run")
	guards := f.Bool("guards", false, "each server has a guard")
	return func(ctx context.Context, binary string) error {
		return measure(ctx, binary, *runs, strings.Split(*scripts, ","), *guards)
	}
}

// measure prints the table even when promises were broken, and then fails.
func measure(ctx context.Context, binary string, runs int, scripts []string, guards bool) error {
	broken := 0
	var rows []row
	for _, script := range scripts {
		one := row{script: script}
		for i := range runs {
			r, err := runOnce(ctx, binary, script, guards)
			if err != nil {
				return fmt.Errorf("%s, run %d: %w", script, i+1, err)
			}
			harness.Sayf("%s %d of %d: %d ms, %d acknowledged, %d lost; %s %s",
				script, i+1, runs, r.WriteOutageMs, r.WritesAcked, r.WritesLost, r.Afterwards, strings.Join(r.Broken, "; "))
			one.results = append(one.results, r)
			broken += len(r.Broken)
		}
		rows = append(rows, one)
	}
	idle, err := measureIdle(ctx, binary)
	if err != nil {
		return err
	}
	fmt.Println(table(rows) + idle)
	if broken > 0 {
		return fmt.Errorf("%d promises were broken", broken)
	}
	return nil
}

// timeout bounds one run, the first download of MySQL included.
const timeout = 10 * time.Minute

// runOnce runs the demo. Its exit code 1 with a result says that a promise was
// broken, which the result says too.
func runOnce(ctx context.Context, binary, script string, guards bool) (stage.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var said, complained bytes.Buffer
	cmd := exec.CommandContext(ctx, binary, "demo", "--script", script, "--json")
	if guards {
		cmd.Args = append(cmd.Args, "--guards")
	}
	cmd.Stdout, cmd.Stderr = &said, &complained
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it ends what it started
	cmd.WaitDelay = 30 * time.Second
	failed := cmd.Run()
	var r stage.Result
	if err := json.Unmarshal(said.Bytes(), &r); err != nil {
		return r, fmt.Errorf("%w: %s", cmp.Or(ctx.Err(), failed, err), last(complained.String(), 5))
	}
	return r, nil
}

// last returns the last n lines.
func last(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
