// Command failoverd watches MySQL chains, promotes a replica when a master dies,
// and tells the web servers about it. See "failoverd help".
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/failoverd/failoverd/internal/host/config"
)

func main() {
	ctx := signalContext(os.Stderr)
	code := run(ctx, streams{
		in: os.Stdin, out: os.Stdout, err: os.Stderr, env: os.Getenv, now: time.Now, systemClient: config.SystemClientPath,
		inTerminal:  term.IsTerminal(int(os.Stdin.Fd())),
		outTerminal: term.IsTerminal(int(os.Stdout.Fd())),
	}, os.Args[1:])
	os.Exit(code)
}

// streams holds a command's standard streams, environment and clock, so that tests can replace them.
type streams struct {
	in                      io.Reader
	out, err                io.Writer
	env                     func(string) string
	now                     func() time.Time
	inTerminal, outTerminal bool
	retryFor                time.Duration // how long to retry unreachable watchers; 0 means the client's default
	hurry                   int           // timeouts are divided by this in tests; 0 leaves them unchanged
	systemClient            string        // path of the machine-wide client config file
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, s streams, args []string) int {
	s = s.filtered()
	root := newRootCommand(&cli{streams: s, version: buildVersion()})
	root.SetArgs(args)
	root.SetIn(s.in)
	root.SetOut(unfiltered(s.out)) // help, scripts and keys
	root.SetErr(s.err)
	cmd, err := root.ExecuteContextC(ctx)
	if unknown := unknownCommand(cmd, cmd.Flags().Args()); unknown != nil {
		err = unknown // it is the cause of whatever else was wrong, such as an unknown flag
	}
	if err == nil {
		return exitDone
	}
	outcome := toExitError(ctx, err)
	if outcome.message != "" {
		fmt.Fprintf(s.err, "failoverd: %s\n", outcome.message)
	}
	for _, reason := range outcome.reasons {
		fmt.Fprintf(s.err, "  - %s\n", reason)
	}
	if outcome.hint != "" {
		fmt.Fprintf(s.err, "hint: %s\n", outcome.hint)
	}
	return outcome.code
}
