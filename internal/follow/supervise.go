package follow

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/failoverd/failoverd/internal/host/process"
)

// settleTime is how long a supervised command must keep running to have accepted a new file. One that rejects a file usually exits at
// once.
const settleTime = time.Second

// signal returns the signal that reloads the supervised command, or 0 if none is set or its name is unknown.
func (t Target) signal() syscall.Signal {
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(t.Signal), "SIG"))
}

// checkRun validates the keys run and signal. It returns the invalid key and the reason, or two empty strings.
func (t Target) checkRun() (field, why string) {
	switch {
	case len(t.Run) > 0 && t.Run[0] == "":
		return "run", "names no program: want [PROGRAM, ARGUMENT, …]"
	case len(t.Run) > 0 && t.Reload != "":
		return "reload", "and run exclude each other: a command under run is told of a new file by signal, or else started anew"
	case t.Signal != "" && len(t.Run) == 0:
		return "signal", "is for a command under run"
	case t.Signal != "" && t.signal() == 0:
		return "signal", fmt.Sprintf("%q is not the name of a signal, such as HUP or USR1", t.Signal)
	}
	return "", ""
}

// newService returns the supervisor for the target's Run command, or nil if it has none.
func (t *target) newService(logger hclog.Logger) *process.Service {
	if len(t.Run) == 0 {
		return nil
	}
	args := make([]string, len(t.Run))
	for i, arg := range t.Run {
		args[i] = strings.ReplaceAll(arg, "{}", t.Path)
	}
	return process.NewService(process.Service{
		Args: args, Env: append(os.Environ(), "FAILOVERD_FILE="+t.Path), Stdout: os.Stdout, Stderr: os.Stderr,
		Signal: t.signal(), Settle: settleTime, Grace: t.timeout(),
		Ended: func(err error, pause time.Duration) {
			logger.Warn("command ended, it is started again", "command", args[0], "pause", pause, "error", err)
		},
	})
}
