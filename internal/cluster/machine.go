package cluster

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/failoverd/failoverd/internal/host/stall"
)

// fsmAdapter adapts the caller's Machine to raft.FSM, and reports each call to the stall detector.
type fsmAdapter struct {
	inner  Machine
	stalls *stall.Detector
}

func (m *fsmAdapter) Apply(entry *raft.Log) any {
	defer m.stalls.Start("applying a command")()
	return m.inner.Apply(entry.Index, entry.Data)
}

func (m *fsmAdapter) Snapshot() (raft.FSMSnapshot, error) {
	defer m.stalls.Start("taking a snapshot of the state")()
	content, err := m.inner.Snapshot()
	if err != nil {
		return nil, err
	}
	return fsmSnapshot(content), nil
}

func (m *fsmAdapter) Restore(r io.ReadCloser) error {
	defer m.stalls.Start("restoring a snapshot")()
	defer r.Close()
	content, err := io.ReadAll(r)
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	if err := m.inner.Restore(content); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	return nil
}

// fsmSnapshot is an encoded state that waits to be written as a Raft snapshot.
type fsmSnapshot []byte

func (i fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(i); err != nil {
		return fmt.Errorf("write snapshot: %w", cancelSink(err, sink))
	}
	return sink.Close()
}

func (i fsmSnapshot) Release() {}

// cancelSink cancels a Raft snapshot that failed with err. It returns err, together with any error from cancelling.
func cancelSink(err error, sink raft.SnapshotSink) error {
	if cancelErr := sink.Cancel(); cancelErr != nil {
		return fmt.Errorf("%w (and cancel: %w)", err, cancelErr)
	}
	return err
}
