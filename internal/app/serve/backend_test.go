package serve

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/watcher"
	"github.com/failoverd/failoverd/testenv/freeport"
)

func TestRaftErrorMatchesTheAPIErrorAndStatesItsCauseOnce(t *testing.T) {
	for raft, want := range map[error]error{cluster.ErrUnknownOutcome: api.ErrUnknownOutcome, cluster.ErrNoQuorum: api.ErrNoQuorum} {
		given := fmt.Errorf("%w: %w", raft, context.Canceled)
		err := toAPIError(given)
		assert.ErrorIs(t, err, want)
		assert.ErrorIs(t, err, context.Canceled)
		assert.EqualError(t, err, given.Error())
	}
}

// newBackend starts a Raft node on the loopback address, with a certificate of the CA in dir. A founder makes a cluster of itself.
func newBackend(t *testing.T, dir, id string, founder bool) (b *backend, raftAddr string) {
	path := func(name string) string { return filepath.Join(dir, name) }
	require.NoError(t, pki.Issue(path("ca.crt"), path("ca.key"), path(id+".crt"), path(id+".key"),
		pki.Request{Role: pki.RoleWatcher, Name: id, Hosts: []string{"127.0.0.1"}}))
	serverTLS, clientTLS, err := pki.LoadTLS(path("ca.crt"), path(id+".crt"), path(id+".key"))
	require.NoError(t, err)
	raftAddr = freeport.Address(t)
	node, err := cluster.Open(cluster.Config{ID: id, Bind: raftAddr, Advertise: raftAddr, Dir: path(id), ServerTLS: serverTLS,
		ClientTLS: clientTLS, Bootstrap: founder, Peers: []cluster.Peer{{ID: id, Addr: raftAddr}}}, &recoveryMachine{})
	require.NoError(t, err)
	t.Cleanup(func() { _ = node.Close() })
	return &backend{node: node}, raftAddr
}

func TestWatcherJoinsTakesTheLeadershipAndRemovesTheFounder(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, pki.CreateCA(filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key")))
	w1, _ := newBackend(t, dir, "w1", true)
	w2, addr := newBackend(t, dir, "w2", false)
	soon := func(what string, done func() bool) {
		require.Eventually(t, done, 30*time.Second, 20*time.Millisecond, what)
	}
	assert.ErrorContains(t, w2.Ready(), "no leader is known")

	// On a busy machine the leadership may move by itself, so the requests are repeated.
	soon("w2 joins", func() bool { return w1.Join(t.Context(), "w2", addr) == nil || w2.IsLeader() })
	soon("w2 is ready", func() bool { return w2.Ready() == nil })
	soon("w1 hands over, and then refers to the leader", func() bool {
		_ = w1.Transfer(t.Context(), "w2")
		return errors.Is(w1.Remove(t.Context(), "w3"), api.ErrNotLeader)
	})
	soon("w1 is removed", func() bool {
		_ = w1.Transfer(t.Context(), "w2")
		_ = w2.Remove(t.Context(), "w1")
		return len(w2.node.Peers()) == 1
	})
	assert.Equal(t, "w2", w2.node.Peers()[0].ID)
}

func TestConfigHistoryIsReadFromTheNextStoreAndVerified(t *testing.T) {
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	head, err := publish.Render(nil, publish.Input{Zones: []string{"a"}}, key, time.Now())
	require.NoError(t, err)
	away, second := objecttest.NewMemory(), objecttest.NewMemory()
	away.Inject(func(context.Context, objecttest.Call) objecttest.Fault {
		return objecttest.Fault{Err: object.ErrUnavailable}
	})
	_, err = second.Put(t.Context(), publish.HistoryKey(head), head.Bytes, object.Always)
	require.NoError(t, err)
	b := &backend{service: &Service{stores: configStores{{store: away}, {store: second}}, trust: publish.Trust{key.Public()}},
		Watcher: watcher.New(watcher.Config{Logger: hclog.NewNullLogger(),
			NewPublisher: func(func(context.Context, *publish.Head) error) watcher.Publisher { return nil }})}

	versions, err := b.Versions(t.Context(), 10)
	require.NoError(t, err)
	require.Len(t, versions, 1)
	got, err := b.Version(t.Context(), versions[0].Number)
	require.NoError(t, err)
	assert.Equal(t, head.Bytes, got.Bytes)
	_, err = b.Version(t.Context(), 2)
	assert.ErrorIs(t, err, publish.ErrNoVersion)
	b.service.trust = nil
	_, err = b.Version(t.Context(), 1)
	assert.ErrorIs(t, err, publish.ErrUnverified)
}
