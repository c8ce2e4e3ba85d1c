package cluster

import (
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/failoverd/failoverd/internal/host/stall"
)

// machine adapts the caller's Machine to raft.FSM, and reports each call to the stall detector.
type machine struct {
	inner  Machine
	stalls *stall.Detector
}

func (m *machine) Apply(entry *raft.Log) any {
	defer m.stalls.Start("applying a command")()
	return m.inner.Apply(entry.Index, entry.Data)
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	defer m.stalls.Start("taking a snapshot of the state")()
	content, err := m.inner.Snapshot()
	if err != nil {
		return nil, err
	}
	return image(content), nil
}

func (m *machine) Restore(r io.ReadCloser) error {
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

// image is an encoded state that waits to be written as a Raft snapshot.
type image []byte

func (i image) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(i); err != nil {
		return fmt.Errorf("write snapshot: %w", joinCancel(err, sink))
	}
	return sink.Close()
}

func (i image) Release() {}

func joinCancel(err error, sink raft.SnapshotSink) error {
	if cancelErr := sink.Cancel(); cancelErr != nil {
		return fmt.Errorf("%w (and cancel: %w)", err, cancelErr)
	}
	return err
}
