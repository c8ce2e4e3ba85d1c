// Package demo shows failoverd on a whole deployment of its own, to a person at a live screen or as a script that runs unattended. The
// package must not touch a server that it did not start.
package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// ErrBroken is that a promise of failoverd was broken before the audience's eyes.
var ErrBroken = errors.New("a promise was broken")

// Options are what a person chooses of the demo.
type Options struct {
	// Script is one of Scripts; none means the live screen, or kill-master where there is no terminal.
	Script string
	// JSON asks for the result as one document.
	JSON bool
	// Dir keeps all files and logs; without it they go with the demo.
	Dir string
	// Network is loopback or netns; the default fits the machine.
	Network string
	// Relaxed gives up fsync at commit.
	Relaxed bool
	// Guards gives each server a guard, and lets it take back what nobody acknowledged.
	Guards bool
}

// Run sets the stage up, plays on it until the script or the person at the
// keys is done, and ends everything. The error is ErrBroken, or says why the demo
// could not run.
func Run(ctx context.Context, o Options) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	interactive := o.Script == "" && !o.JSON && term.IsTerminal(int(os.Stdout.Fd())) && term.IsTerminal(int(os.Stdin.Fd()))
	if o.Script == "" {
		o.Script = "kill-master"
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	if o.Network == "loopback" {
		o.Network = string(testenv.Loopback)
	}
	start := time.Now()
	say := func(text string) {
		fmt.Fprintf(os.Stderr, "%5.1fs  %s\n", time.Since(start).Seconds(), printable.Line(text))
	}
	s, err := stage.New(ctx, stage.Options{Binary: binary, Dir: o.Dir, Rewind: o.Guards, Proxied: true, Progress: say,
		Webs: 2, Rate: 100, // the screen shows a gap in the writes to the hundredth of a second
		Policy: []string{"holdDown: 10s"}, // an audience freezes a second master sooner than an operator would
		Chain:  testenv.Options{Network: testenv.Network(o.Network), Relaxed: o.Relaxed, Dir: chainDir(o.Dir), Config: testenv.RecordSessions}})
	if err != nil {
		return failure(ctx, err)
	}
	defer s.Close()
	say("chain " + s.Product + " is up and written to")
	if interactive || o.Script == drillScript {
		// A snapshot each minute, so that an audience sees one.
		if err := s.StartDump(ctx, "every: 1m", "scrub: {every: 0s}"); err != nil {
			return failure(ctx, err)
		}
	}
	switch {
	case interactive:
		open, end := context.WithCancel(ctx)
		defer end()
		url, _, err := login.ServeLocal(open, "127.0.0.1:0", journal.Session{Name: "demo", Role: journal.Admin}, login.Forever,
			panel.New(panel.Config{Client: s.Client}))
		if err != nil {
			return err
		}
		say("the control panel is at " + url)
		live := newScreen(s)
		live.known.panel = url
		return live.run(ctx)
	case o.Script == drillScript:
		return runDrill(ctx, s, o.JSON, say)
	}
	return runScript(ctx, s, o.Script, o.JSON, say)
}

func chainDir(dir string) string {
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "mysql")
}

func failure(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; everything that was started has been ended")
	}
	return err
}

func runScript(ctx context.Context, s *stage.Stage, name string, asJSON bool, say func(string)) error {
	result, err := stage.RunScript(ctx, s, name, scripts[name], say)
	if err != nil {
		return failure(ctx, err)
	}
	if asJSON {
		out := json.NewEncoder(os.Stdout)
		out.SetIndent("", "  ")
		if err := out.Encode(result); err != nil {
			return err
		}
	} else {
		printResult(result)
	}
	if len(result.Broken) > 0 {
		return fmt.Errorf("%w: %s", ErrBroken, strings.Join(result.Broken, "; "))
	}
	return nil
}

func printResult(r stage.Result) {
	if r.Promotions > 0 {
		fmt.Printf("\n%s: %s → %s, epoch %d\n", r.Script, r.From, r.To, r.Epoch)
	} else {
		fmt.Printf("\n%s: %s was lost, %s stays the master of epoch %d\n", r.Script, r.From, r.To, r.Epoch)
	}
	fmt.Printf("  write outage   %d ms (as the web servers saw it)\n", r.WriteOutageMs)
	fmt.Printf("  writes         %d acknowledged, %d lost, %d failed, %d unknown\n", r.WritesAcked, r.WritesLost, r.WritesFailed,
		r.WritesUnknown)
	fmt.Printf("  promotions     %d\n", r.Promotions)
	for _, p := range r.Phases {
		text := console.DescribeStep(p.Step)
		if p.Text != "" {
			text += " (" + console.StepCause(p.Text) + ")"
		}
		fmt.Printf("  %6d ms  %s\n", p.Ms, text)
	}
	fmt.Printf("  afterwards     %s\n", r.Afterwards)
}

// scripts are the scenarios, in the order of Scripts.
var scripts = map[string]stage.Script{
	"kill-master":            stage.KillMaster,
	"freeze-master":          stage.FreezeMaster,
	"switchover":             stage.Switchover,
	"kill-candidate":         stage.KillCandidate,
	"kill-leader-and-master": stage.KillLeaderAndMaster,
}

// drillScript breaks nothing: it restores a copy from the store and compares it.
const drillScript = "drill"

func runDrill(ctx context.Context, s *stage.Stage, asJSON bool, say func(string)) error {
	say("the dump service takes the first snapshot")
	copies, err := s.AwaitCopies(ctx, "the first backup", 2*time.Minute, func(c api.Copies) bool { return c.Newest != nil })
	if err != nil {
		return failure(ctx, err)
	}
	say("restoring " + copies.Newest.ID + " on a server of its own")
	out, err := s.Drill(ctx)
	if err != nil {
		return failure(ctx, err)
	}
	if asJSON {
		_, err = os.Stdout.Write(out)
		return err
	}
	var report snapshot.DrillReport
	if err := json.Unmarshal(out, &report); err != nil {
		return err
	}
	fmt.Printf("\n%s was restored in %s: %d rows; every one was read back and is as it was\n", report.Snapshot,
		console.Took(int64(report.RTOSeconds*1000)), report.Rows)
	if report.Joined != "" {
		fmt.Println("then it replicated: " + report.Joined)
	}
	return nil
}

// Scripts are the names of the scenarios that run unattended.
func Scripts() []string {
	return []string{"kill-master", "freeze-master", "switchover", "kill-candidate", "kill-leader-and-master", drillScript}
}
