package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// Input returns standard input as a reader that fails at Ctrl-C, and when a pipe stays idle too long. A terminal has no timeout.
func (c *Kit) Input(ctx context.Context) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		type result struct {
			data []byte
			err  error
		}
		read := make(chan result, 1)
		go func(buffer []byte) { // it may outlive the call: a read cannot be called off
			n, err := c.In.Read(buffer)
			read <- result{buffer[:n], err}
		}(make([]byte, len(p)))
		var silent <-chan time.Time
		if !c.InTerminal {
			silent = time.After(c.Limit(inputIdleTimeout))
		}
		select {
		case r := <-read:
			return copy(p, r.data), r.err
		case <-silent:
			return 0, fmt.Errorf("standard input has sent nothing for %s, and is still open: nothing was done. Give a file instead of \"-\"",
				c.Limit(inputIdleTimeout))
		case <-ctx.Done():
			return 0, errors.New("interrupted while reading standard input: nothing was done")
		}
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
