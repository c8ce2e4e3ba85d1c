package restore

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// recordingServer is a Server that lists the calls it gets.
type recordingServer struct {
	pretender
	calls            []string
	lockErr, playErr error
	checkErr         error
	loses            gtidset.Set // of a replay
}

func (s *recordingServer) record(call string) { s.calls = append(s.calls, call) }

func (s *recordingServer) Lock(context.Context) (func(), error) {
	s.record("lock")
	return func() { s.record("release") }, s.lockErr
}

func (s *recordingServer) Open(replayFollows bool) (ResumableTarget, error) {
	s.record(fmt.Sprint("open ", replayFollows))
	return s, nil
}

func (s *recordingServer) Play(_ context.Context, r binlog.Replay) ([]snapshot.Note, error) {
	s.record(fmt.Sprint("play, loaded ", s.finished))
	if s.playErr == nil {
		s.job.GTIDs = r.From.Union(r.History.GTIDs).Minus(s.loses)
	}
	return nil, s.playErr
}

func (s *recordingServer) CheckReplay(context.Context, binlog.Replay) error { return s.checkErr }
func (s *recordingServer) Executed(context.Context) (gtidset.Set, error) {
	return s.job.GTIDs, nil
}

func (s *recordingServer) Read(ctx context.Context, workers int) (snapshot.Point, error) {
	return rehearsedOn{&s.pretender}.Open(ctx, workers)
}

func (s *recordingServer) DisabledEvents(context.Context) ([]snapshot.Note, error) {
	return []snapshot.Note{{Text: "an event"}}, nil
}

func (s *recordingServer) Forget(context.Context) error { s.record("forget"); return nil }
func (s *recordingServer) Close() error                 { s.record("close"); return nil }

func TestRestoreLoadsNothingIfReplayCheckFails(t *testing.T) {
	choice, err := Choose(t.Context(), newShelf(t).Repository, Wanted{})
	require.NoError(t, err)
	server := &recordingServer{checkErr: errors.New("a plugin is missing")}
	_, err = choice.Restore(t.Context(), server, Options{})
	require.ErrorIs(t, err, server.checkErr)
	assert.Equal(t, []string{"lock", "release"}, server.calls)
}

func TestRestoreLocksServerThenLoadsSnapshotThenReplaysBinlog(t *testing.T) {
	choice, err := Choose(t.Context(), newShelf(t).Repository, Wanted{})
	require.NoError(t, err)

	server := &recordingServer{playErr: errors.New("connection lost")}
	result, err := choice.Restore(t.Context(), server, Options{})
	require.ErrorAs(t, err, new(*ReplayError))
	require.ErrorIs(t, err, server.playErr)
	assert.Equal(t, []string{"lock", "open true", "play, loaded true", "close", "release"}, server.calls, "it can be resumed")
	assert.Equal(t, master+":1-30", result.GTIDs)

	server.calls, server.playErr = nil, nil
	result, err = choice.Restore(t.Context(), server, Options{})
	require.NoError(t, err)
	assert.Equal(t, []string{"lock", "open true", "play, loaded true", "forget", "close", "release"}, server.calls)
	assert.Equal(t, master+":1-40", result.GTIDs)
	assert.EqualValues(t, 10, result.Replayed)
	assert.Contains(t, result.Report.Notes, snapshot.Note{Text: "an event"})
}

func TestRestoreDoesNothingIfServerCannotBeLocked(t *testing.T) {
	store, codec, made := madeIn(t)
	choice := Choice{From: snapshot.NamedStore{Store: store}, Manifest: made.Manifest, codec: codec}
	server := &recordingServer{lockErr: errors.New("another restore")}
	_, err := choice.Restore(t.Context(), server, Options{})
	require.ErrorIs(t, err, server.lockErr)
	assert.Equal(t, []string{"lock"}, server.calls)
}
