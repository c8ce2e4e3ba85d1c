package conn

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

// SilenceError means that a server has not answered for a time.
type SilenceError struct {
	Addr string
	For  time.Duration
}

func (e *SilenceError) Error() string {
	return fmt.Sprintf("the MySQL server %s has not answered for %s", e.Addr, e.For)
}

// CancelOnSilence returns a context for long statements, and pings the server on a separate session. The context is canceled with a
// *SilenceError if the server does not answer for limit. A refusal counts as an answer, because the caller's own statements report it.
func CancelOnSilence(ctx context.Context, l Login, limit time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.AfterFunc(limit, func() { cancel(&SilenceError{l.Addr, limit}) })
	l.Timeout = limit
	go func() {
		s := Open(ctx, l, ForReading) // at once, for a restore may replace the account
		for retry.Sleep(ctx, limit/6) {
			if s == nil {
				s = Open(ctx, l, ForReading)
			}
			_, err := s.Lines(ctx, "ping", pingSQL)
			if ContactOf(err) != topology.Silent {
				silence.Reset(limit)
			}
			if err != nil {
				s.Close()
				s = nil
			}
		}
		if s != nil {
			s.Close()
		}
	}()
	return ctx, func() { silence.Stop(); cancel(nil) }
}
