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

// cleanUpGrace is how long a command cleans up after Ctrl-C before a second one may end it.
const cleanUpGrace = 3 * time.Second

// signalContext returns a context that ends at SIGINT or SIGTERM. If the process is still there some time after Ctrl-C, as with a
// file system that hangs, it says so on out and lets the next one end the process.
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
