package load

import (
	"errors"
	"io"
	"sync"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// feedBytes is the approximate size of a rowFeed's buffer. One buffer is filled while the driver sends the other.
const feedBytes = 256 << 10

// rowFeed is an io.Reader of rows as LOAD DATA text. It encodes in its own goroutine, because rows are pushed and the driver pulls.
type rowFeed struct {
	text *rowEncoder
	rows restore.Rows

	full chan []byte // text to be read; closed at the end
	free chan []byte // buffers to be filled
	quit chan struct{}
	err  error // why encoding ended; valid once full is closed

	begun  sync.Once // starts the encoding goroutine
	ended  sync.Once // stops it
	worker sync.WaitGroup
	given  int64 // number of rows encoded

	current, rest []byte // the buffer being read, and its unread part
}

// newRowFeed returns a feed that encodes rows, which belong to table t, as text for LOAD DATA.
func newRowFeed(t snapshot.Table, rows restore.Rows) *rowFeed {
	f := &rowFeed{text: newRowEncoder(t), rows: rows, full: make(chan []byte, 1), free: make(chan []byte, 2), quit: make(chan struct{})}
	f.free <- make([]byte, 0, feedBytes+feedBytes/4)
	f.free <- make([]byte, 0, feedBytes+feedBytes/4)
	return f
}

// reader starts the encoding. The driver calls it when the server asks for the data, so never for a refused statement.
func (f *rowFeed) reader() io.Reader {
	f.begun.Do(func() { f.worker.Go(f.encodeRows) })
	return f
}

// stop ends the encoding and returns the number of rows encoded.
func (f *rowFeed) stop() int64 {
	f.ended.Do(func() { close(f.quit) })
	f.worker.Wait()
	return f.given
}

var errFeedStopped = errors.New("the reader was closed")

// encodeRows encodes all rows as LOAD DATA text, and hands each full buffer to Read.
func (f *rowFeed) encodeRows() {
	defer close(f.full)
	buffer := <-f.free
	f.err = f.rows(func(row []byte) (err error) {
		if buffer, err = f.text.appendRow(buffer, row); err != nil {
			return err
		}
		f.given++
		if len(buffer) < feedBytes {
			return nil
		}
		if err := f.sendBuffer(buffer); err != nil {
			return err
		}
		select {
		case buffer = <-f.free:
			return nil
		case <-f.quit:
			return errFeedStopped
		}
	})
	if f.err == nil && len(buffer) > 0 {
		f.err = f.sendBuffer(buffer)
	}
}

// sendBuffer hands encoded rows to Read. It fails if the feed was stopped.
func (f *rowFeed) sendBuffer(buffer []byte) error {
	select {
	case f.full <- buffer:
		return nil
	case <-f.quit:
		return errFeedStopped
	}
}

// Read implements io.Reader. It returns an encoding error only after all buffers that were sent before it.
func (f *rowFeed) Read(p []byte) (int, error) {
	if len(f.rest) == 0 {
		if f.current != nil {
			f.free <- f.current[:0] // there is room: no more than two are about
			f.current = nil
		}
		next, more := <-f.full
		if !more {
			if f.err != nil {
				return 0, f.err
			}
			return 0, io.EOF
		}
		f.current, f.rest = next, next
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}
