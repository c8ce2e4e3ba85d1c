package soak

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// The exit codes of a command that has changed nothing.
const exitUsage, exitRefused, exitNoQuorum = 2, 3, 5

// command runs failoverd as an operator. It may refuse, but it must answer.
func (r *round) command(ctx context.Context, args ...string) error {
	limited, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	err := r.longCommand(limited, args...)
	if limited.Err() != nil && ctx.Err() == nil {
		r.findf(commandsAnswer, "failoverd %s hangs", strings.Join(args, " "))
	}
	return err
}

// longCommand is command for one that takes as long as its work does.
func (r *round) longCommand(ctx context.Context, args ...string) error {
	return r.act(func() error {
		out, err := r.output(ctx, args...)
		r.notePrinted("failoverd "+strings.Join(args, " "), out)
		return err
	})
}

func (r *round) notePrinted(command, out string) {
	r.notef("%s\n%s", command, out)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.printed.WriteString(out)
}

// output runs failoverd as an operator, and returns what it prints. The error has that too.
func (d *deployment) output(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, d.binary, slices.Concat(args, d.flags)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, out)
	}
	return string(out), err
}

// changedNothing says that a command has ended with an exit code that promises so.
func changedNothing(err error) bool {
	exit, ended := errors.AsType[*exec.ExitError](err)
	return ended && slices.Contains([]int{exitUsage, exitRefused, exitNoQuorum}, exit.ExitCode())
}

// wordsOf returns the arguments of a command line that has no quotes.
func wordsOf(line string) []string { return strings.Fields(strings.TrimPrefix(line, "failoverd ")) }
