package changes

import (
	"bytes"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// fileRotations generates rotate events where a replay passes from one original binary log file to the next, because the backup store does
// not keep those events. Each file numbers its transactions from 1, and a parallel applier stops with error 1755 if the numbers go back
// without a rotate event.
type fileRotations struct {
	walker             event.Walker
	format, sentFormat []byte // the latest format description, and the latest that was sent
	sequence           int64  // sequence_number of the latest transaction
}

// setFormat records a format description event.
func (f *fileRotations) setFormat(format []byte) error {
	f.format = withoutCreationTime(format)
	return f.walker.Walk(f.format, nil)
}

// eventsBefore returns the rotate and format description events, if any, to send before the transaction that begins with first. rotate
// asks for a new file in any case.
func (f *fileRotations) eventsBefore(first []byte, rotate bool) (events [][]byte, err error) {
	last, told := f.sequence, f.sentFormat
	f.sentFormat = f.format
	err = f.walker.Walk(first, func(e event.Event) error {
		if gtid := event.AsGTID(e.Parsed); gtid != nil {
			f.sequence = gtid.SequenceNumber
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case told == nil:
		return [][]byte{f.format}, nil
	case !rotate && f.sequence > last && bytes.Equal(f.format, told): // files of one second have the same description
		return nil, nil
	}
	return [][]byte{event.ArtificialRotate(sourceID, sourceFile, event.AnnouncesChecksums(told)), f.format}, nil
}

// withoutCreationTime returns a copy of a format description event with its creation time zeroed, which tells a replica that the source has
// not just restarted.
func withoutCreationTime(format []byte) []byte {
	format = append([]byte(nil), format...)
	const created = replication.EventHeaderSize + 2 + 50
	if len(format) >= created+4 {
		copy(format[created:], []byte{0, 0, 0, 0})
	}
	if len(format) > created+4+checksumBytes && event.AnnouncesChecksums(format) {
		event.SetChecksum(format)
	}
	return format
}
