package publish_test

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// mirrored is a further store and three documents, each on top of the one before.
func mirrored(t *testing.T) (key publish.PrivateKey, store *objecttest.Memory, m *publish.Mirror, heads []*publish.Head) {
	t.Helper()
	key, store = newKey(t), objecttest.NewMemory()
	var head *publish.Head
	for epoch, writer := range []string{"db1", "db2", "db3"} {
		head = render(t, head, shop(uint64(epoch)+1, writer), key)
		heads = append(heads, head)
	}
	return key, store, publish.NewMirror(store, publish.Trust{key.Public()}), heads
}

func put(t *testing.T, store object.Store, body []byte) {
	t.Helper()
	_, err := store.Put(t.Context(), publish.HeadKey, body, object.Always)
	require.NoError(t, err)
}

func TestMirrorCopiesEachConfigByteForByte(t *testing.T) {
	key, store, m, heads := mirrored(t)
	has, err := m.Store(t.Context())
	require.NoError(t, err)
	assert.Nil(t, has, "nothing is announced yet")

	m.Add(heads[0])
	has, err = m.Store(t.Context())
	require.NoError(t, err)
	assert.Equal(t, heads[0], has)

	store.Inject(away)
	m.Add(heads[1])
	_, err = m.Store(t.Context())
	require.ErrorIs(t, err, object.ErrUnavailable)
	m.Add(heads[2])
	m.Add(heads[1]) // from a slower path
	store.Inject(nil)
	has, err = m.Store(t.Context())
	require.NoError(t, err)
	assert.Equal(t, heads[2], has)
	assert.Equal(t, heads[2].Bytes, storedHead(t, store, key).Bytes)
	assert.Equal(t, 3, requireChain(t, store, key))

	writes := store.Writes()
	_, err = m.Store(t.Context())
	require.NoError(t, err)
	assert.Equal(t, writes, store.Writes())
}

// The next leader has heard of the same documents, and stores those alone that the last one did not.
func TestMirrorResumesWherePreviousLeaderStopped(t *testing.T) {
	key, store, m, heads := mirrored(t)
	next := publish.NewMirror(store, publish.Trust{key.Public()})
	for _, head := range heads {
		next.Add(head)
	}
	m.Add(heads[0])
	_, err := m.Store(t.Context())
	require.NoError(t, err)
	_, err = next.Read(t.Context())
	require.NoError(t, err)
	writes := store.Writes()
	_, err = next.Store(t.Context())
	require.NoError(t, err)
	assert.Equal(t, 3, store.Writes()-writes, "two for the history, and the head")
	assert.Equal(t, 3, requireChain(t, store, key))

	m.Add(heads[1])
	has, err := m.Store(t.Context())
	require.ErrorIs(t, err, publish.ErrAhead, "the old leader does not write over the new one's")
	assert.Equal(t, heads[2].Bytes, has.Bytes)
	assert.Equal(t, heads[2].Bytes, storedHead(t, store, key).Bytes)
}

func TestMirrorRepairsDamagedCopyOfOwnConfig(t *testing.T) {
	for name, damage := range map[string]func(older, newest []byte) []byte{
		"older":     func(older, _ []byte) []byte { return older },
		"cut short": func(_, newest []byte) []byte { return newest[:len(newest)/2] },
		"empty":     func(_, _ []byte) []byte { return nil },
		"altered":   func(_, newest []byte) []byte { return bytes.Replace(newest, []byte("db3"), []byte("db9"), 1) },
	} {
		t.Run(name, func(t *testing.T) {
			key, store, m, heads := mirrored(t)
			for _, head := range heads[1:] {
				m.Add(head)
				_, err := m.Store(t.Context())
				require.NoError(t, err)
			}
			put(t, store, damage(heads[1].Bytes, heads[2].Bytes))
			_, err := m.Read(t.Context())
			if name != "older" {
				require.ErrorIs(t, err, publish.ErrDamaged)
			}
			_, err = m.Store(t.Context())
			require.NoError(t, err)
			assert.Equal(t, heads[2].Bytes, storedHead(t, store, key).Bytes)
		})
	}
}

func TestMirrorDoesNotOverwriteConfigOfAnotherInstallation(t *testing.T) {
	_, store, m, heads := mirrored(t)
	m.Add(heads[0])
	_, err := m.Store(t.Context())
	require.NoError(t, err)
	m.Add(heads[1])
	for name, foreign := range map[string][]byte{
		"unsigned":                    []byte(`{"listen": "0.0.0.0:80"}`),
		"signed by another key":       render(t, nil, shop(1, "db1"), newKey(t)).Bytes,
		"longer than a published one": append(bytes.Clone(heads[0].Bytes), "more"...),
	} {
		put(t, store, foreign)
		for range 3 {
			_, err = m.Read(t.Context())
			require.ErrorIs(t, err, publish.ErrUnverified, name)
			_, err = m.Store(t.Context())
			require.ErrorIs(t, err, publish.ErrUnverified, name)
		}
		o, err := store.Get(t.Context(), publish.HeadKey)
		require.NoError(t, err)
		assert.Equal(t, foreign, o.Body, name)
	}
	require.NoError(t, store.Delete(t.Context(), publish.HeadKey))
	has, err := m.Store(t.Context())
	require.NoError(t, err)
	assert.Equal(t, heads[1], has, "it goes on by itself")
}

// All watchers and the first store are lost. Followers have version 3 from the other store.
func TestFirstConfigSupersedesThoseInAllStores(t *testing.T) {
	key, further, m, heads := mirrored(t)
	for _, head := range heads {
		m.Add(head)
	}
	_, err := m.Store(t.Context())
	require.NoError(t, err)
	options := publish.Options{Elsewhere: []object.Store{objecttest.NewMemory(), further}}

	t.Run("when that store answers at once", func(t *testing.T) {
		p := publish.NewPublisher(objecttest.NewMemory(), key, options)
		in := publish.Input{Products: map[string]publish.Product{"blog": product(1, "db7")}}
		result, err := p.Publish(t.Context(), in)
		require.NoError(t, err)
		assert.EqualValues(t, 4, result.Version)
		assert.Equal(t, "db3", p.Head().Document.Products["shop"].Writer.Host, "a product that is not in the inventory yet stays")
		require.NoError(t, p.Head().Document.Supersedes(heads[2].Document))
	})

	t.Run("when that store answers later", func(t *testing.T) {
		p := publish.NewPublisher(objecttest.NewMemory(), key, publish.Options{})
		in := shop(3, "db4")
		_, err := p.Publish(t.Context(), in)
		require.NoError(t, err)
		again := publish.NewMirror(further, publish.Trust{key.Public()})
		again.Add(p.Head())
		has, err := again.Store(t.Context())
		require.ErrorIs(t, err, publish.ErrAhead)
		require.NoError(t, p.Supersede(has))
		result, err := p.Publish(t.Context(), in)
		require.NoError(t, err)
		assert.EqualValues(t, 4, result.Version)
		again.Add(p.Head())
		_, err = again.Store(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "db4", storedHead(t, further, key).Document.Products["shop"].Writer.Host)
	})

	t.Run("but not after those of another installation", func(t *testing.T) {
		p := publish.NewPublisher(objecttest.NewMemory(), key, options)
		_, err := p.Publish(t.Context(), shop(2, "db9"))
		require.NoError(t, err)
		assert.EqualValues(t, 1, p.Head().Document.Version)
		require.ErrorIs(t, p.Supersede(heads[2]), publish.ErrEpochBehind)
	})
}

func TestPublisherSupersedesAnotherConfigOfTheSameVersion(t *testing.T) {
	key := newKey(t)
	p := newPublisher(objecttest.NewMemory(), key, nil)
	_, err := p.Publish(t.Context(), shop(1, "db1"))
	require.NoError(t, err)
	other := render(t, nil, shop(1, "db2"), key)
	require.NoError(t, p.Supersede(other))
	_, err = p.Publish(t.Context(), shop(1, "db1"))
	require.NoError(t, err)
	require.NoError(t, p.Head().Document.Supersedes(other.Document))
}

func TestHangingMirrorStoreDelaysOnlyFirstConfig(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hanging := objecttest.NewMemory()
		hanging.Inject(func(ctx context.Context, _ objecttest.Call) objecttest.Fault {
			<-ctx.Done()
			return objecttest.Fault{Err: errors.Join(object.ErrUnavailable, ctx.Err())}
		})
		p := publish.NewPublisher(hanging, newKey(t), publish.Options{Elsewhere: []object.Store{hanging, hanging}})
		for epoch, takes := range []time.Duration{time.Second, 0, 0} {
			start := time.Now()
			_, err := p.Announce(t.Context(), shop(uint64(epoch)+1, "db1"))
			require.NoError(t, err)
			assert.Equal(t, takes, time.Since(start))
		}
	})
}
