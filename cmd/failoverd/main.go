// Command failoverd watches MySQL chains, promotes a replica when a master dies,
// and tells the web servers about it. See "failoverd help". It only assembles the commands, and must not decide anything.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
)

func main() {
	ctx := signalContext(os.Stderr)
	code := run(ctx, cli.Streams{
		In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv, Now: time.Now, SystemClient: config.SystemClientPath,
		InTerminal:  term.IsTerminal(int(os.Stdin.Fd())),
		OutTerminal: term.IsTerminal(int(os.Stdout.Fd())),
	}, os.Args[1:])
	os.Exit(code)
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, s cli.Streams, args []string) int {
	s = s.Filtered(args)
	root := newRootCommand(&cli.Kit{Streams: s, Version: buildVersion()})
	root.SetArgs(args)
	root.SetIn(s.In)
	root.SetOut(cli.Unfiltered(s.Out)) // help, scripts and keys
	root.SetErr(s.Err)
	cmd, err := root.ExecuteContextC(ctx)
	if unknown := cli.UnknownCommand(cmd, cmd.Flags().Args()); unknown != nil {
		err = unknown // it is the cause of whatever else was wrong, such as an unknown flag
	}
	if err == nil {
		return cli.ExitDone
	}
	outcome := cli.ToExitError(ctx, err)
	if outcome.Message != "" {
		fmt.Fprintf(s.Err, "failoverd: %s\n", outcome.Message)
	}
	for _, reason := range outcome.Reasons {
		fmt.Fprintf(s.Err, "  - %s\n", reason)
	}
	if outcome.Hint != "" {
		fmt.Fprintf(s.Err, "hint: %s\n", outcome.Hint)
	}
	return outcome.Code
}
