package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// cleanUpGrace is how long a command may clean up after Ctrl-C before a second Ctrl-C can kill it.
const cleanUpGrace = 3 * time.Second

// signalContext returns a context that ends at SIGINT or SIGTERM. If the process still runs some time after Ctrl-C, as on a hung file
// system, it prints a notice to out, and the next Ctrl-C kills the process.
func signalContext(out io.Writer) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		first := <-signals
		cancel()
		if first == os.Interrupt {
			time.Sleep(cleanUpGrace)
			signal.Reset(os.Interrupt)
			fmt.Fprintln(out, "failoverd: still cleaning up; another Ctrl-C ends it at once, like a kill")
		}
	}()
	return ctx
}
