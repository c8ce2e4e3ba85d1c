package cluster

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
)

var errDiskFull = errors.New("the disk is full")

// fullSink is a snapshot that cannot be written. It records how it was ended.
type fullSink struct {
	raft.SnapshotSink
	cancelErr error
	ended     string
}

func (s *fullSink) Write([]byte) (int, error) { return 0, errDiskFull }
func (s *fullSink) Close() error              { s.ended += "kept"; return nil }
func (s *fullSink) Cancel() error             { s.ended += "canceled"; return s.cancelErr }

func TestPartlyWrittenSnapshotIsCanceled(t *testing.T) {
	for _, cancelErr := range []error{nil, fs.ErrPermission} {
		sink := &fullSink{cancelErr: cancelErr}
		err := fsmSnapshot("state").Persist(sink)
		assert.ErrorIs(t, err, errDiskFull)
		assert.Equal(t, cancelErr != nil, errors.Is(err, fs.ErrPermission))
		assert.Equal(t, "canceled", sink.ended)
	}
}
