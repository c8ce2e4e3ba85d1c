package scratch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
)

// process is a mysqld that ends when this program does.
type process struct {
	child *os.Process
	done  chan struct{} // closed when the process has ended
	err   error         // the exit error; valid once done is closed
}

// startProcess starts a program whose output goes to the file log. It keeps the starting thread alive, because Linux sends the parent-death
// signal when that thread ends (prctl(2)).
func startProcess(log string, path string, args ...string) (*process, error) {
	p := &process{done: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		cmd := exec.Command(path, args...)
		output, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err == nil {
			cmd.Stdout, cmd.Stderr = output, output
			cmd.SysProcAttr = childProcAttr()
			err = cmd.Start()
			output.Close()
		}
		p.child = cmd.Process
		started <- err
		if err == nil {
			p.err = cmd.Wait()
			close(p.done)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	return p, nil
}

// wait waits until the program ends by itself.
func (p *process) wait(ctx context.Context) error {
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		p.kill()
		return context.Cause(ctx)
	}
}

// stop asks the program to end and waits until it has.
func (p *process) stop(ctx context.Context) error {
	_ = p.child.Signal(syscall.SIGTERM) // one that has ended says so below
	return p.wait(ctx)
}

// yieldMemory has Linux end this process before any other when memory runs out, so that the binary log is still shipped.
func (p *process) yieldMemory() {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.child.Pid), []byte("1000"), 0) // other systems have no such file
}

func (p *process) kill() {
	_ = p.child.Kill()
	<-p.done
}

// lastErrors returns the last ERROR lines of a log file as an error, or its last lines if it has none.
func lastErrors(log string) error {
	text, err := os.ReadFile(log)
	if err != nil {
		return err
	}
	var errorLines, all []string
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if all = append(all, line); strings.Contains(line, "[ERROR]") {
			errorLines = append(errorLines, line)
		}
	}
	if len(errorLines) == 0 {
		errorLines = all
	}
	return errors.New(strings.Join(errorLines[max(0, len(errorLines)-4):], "; "))
}
