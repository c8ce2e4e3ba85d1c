package conn

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

// SilenceError says that a server has given no sign of life.
type SilenceError struct {
	Addr string
	For  time.Duration
}

func (e *SilenceError) Error() string {
	return fmt.Sprintf("the MySQL server %s has not answered for %s", e.Addr, e.For)
}

// WhileAnswering returns a context for work whose statements may take any time. It ends, with a *SilenceError as its cause, when
// the server has not answered a session of its own for limit. A refusal is an answer: the work reports that itself.
func WhileAnswering(ctx context.Context, l Login, limit time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	silence := time.AfterFunc(limit, func() { cancel(&SilenceError{l.Addr, limit}) })
	l.Timeout = limit
	go func() {
		var s *Session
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
