package mysql

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// longTransfer is how long the receiver must have spent on one transaction before a probe sends a second query for its progress.
const longTransfer = 50 * time.Millisecond

// writingStates lists the states of an I/O thread that is writing its relay log. The word "master" is that of early releases of 8.0.
var writingStates = []string{
	"Waiting for disk space", "Queueing source event to the relay log", "Queueing master event to the relay log",
	"Flushing relay log and source info repository.", "Flushing relay log and master info repository.",
}

// readReceiverState records in link what the I/O thread is doing, if the source has been silent for too long. queueing means that the
// thread is in the middle of a transaction.
func readReceiverState(ctx context.Context, cn querier, link *topology.Link, queueing bool) error {
	quiet := link.Heartbeat.Std() + time.Second
	if queueing {
		quiet = longTransfer
	}
	if link.IO != topology.On || link.Silence.Std() < quiet {
		return nil
	}
	err := readRow(ctx, cn, receiverSQL, func(r *rowScanner) error {
		link.Writing = slices.Contains(writingStates, r.text())
		if bytes := r.integer(); queueing {
			link.Bytes = bytes
		}
		return nil
	})
	if conn.ErrorNumber(err) == conn.CodeTableDenied { // an account of an older setup
		return nil
	}
	return err
}
