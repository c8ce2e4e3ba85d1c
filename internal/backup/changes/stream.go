package changes

import (
	"bufio"
	"io"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
)

// eventWriter writes events to a replica as the answer to its request, many in one system call (MySQL source documentation,
// "Binlog Network Stream"). After an error every call fails.
type eventWriter struct {
	out      *bufio.Writer
	sequence byte
}

func newEventWriter(conn io.Writer) *eventWriter {
	return &eventWriter{out: bufio.NewWriterSize(conn, 64<<10), sequence: 1}
}

// send writes an OK byte and the event, in as many packets as that takes. A packet of the largest size is never the last.
func (s *eventWriter) send(event []byte) error {
	for mark := []byte{gomysql.OK_HEADER}; ; mark = nil {
		size := min(len(mark)+len(event), gomysql.MaxPayloadLen)
		head := append(s.out.AvailableBuffer(), byte(size), byte(size>>8), byte(size>>16), s.sequence)
		s.sequence++
		_, _ = s.out.Write(append(head, mark...)) // the next write has the error too
		_, err := s.out.Write(event[:size-len(mark)])
		if event = event[size-len(mark):]; err != nil || size < gomysql.MaxPayloadLen {
			return err
		}
	}
}

func (s *eventWriter) flush() error { return s.out.Flush() }
