package harness

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// Pin confines every thread of a process to one core, as if it had a host of its own. The cores that this program was given are counted
// from 0. Threads and children that begin later inherit the core. It needs Linux.
func Pin(pid, core int) error {
	if core < 0 || core >= len(givenCores) {
		return fmt.Errorf("pin process %d to core %d: this program can choose among %d cores", pid, core, len(givenCores))
	}
	return confine(pid, givenCores[core:core+1])
}

// Unpin gives a process all the cores that this program was given.
func Unpin(pid int) error { return confine(pid, givenCores) }

// KeepPinned is Pin for a process that may be started again, such as with testenv.Server.PID. While none runs, pid returns 0. Each new
// process is pinned within 50 ms, until stop is called.
func KeepPinned(ctx context.Context, pid func() int, core int) (stop func(), err error) {
	pinned := pid()
	if pinned != 0 {
		err = Pin(pinned, core)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for testenv.Pause(ctx, 50*time.Millisecond) == nil {
			now := pid()
			if now == 0 || now == pinned {
				continue
			}
			failure := Pin(now, core) // the process may have ended already
			if failure == nil {
				pinned = now
			}
		}
	}()
	return func() { cancel(); <-done }, nil
}
