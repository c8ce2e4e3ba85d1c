package s3_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

// What snapshots ask of a store, of real ones: the tests of package snapshot have a
// store in memory, and MySQL has no part in this.

var copied = snapshot.Table{Database: "shop", Name: "blobs", Columns: []snapshot.Column{{Name: "b", Type: "longblob", Wire: 251}}}

// takeCopy makes a snapshot of a table of that many rows of a megabyte, as a dump does:
// two that send packs side by side, the manifest last.
func takeCopy(ctx context.Context, store object.Store, codec *snapshot.Codec, rows int) (snapshot.Manifest, error) {
	now := time.Now().UTC()
	id := snapshot.NewID(now, 1)
	prefix := snapshot.DataPrefix("shop", id)
	chunks := make([]snapshot.Chunk, rows)
	group, working := errgroup.WithContext(ctx)
	const packers = 2
	for worker := range packers {
		group.Go(func() error {
			p := snapshot.NewPacker(store, codec, fmt.Sprintf("%sw%d-", prefix, worker))
			defer p.Close()
			for i := worker; i < rows; i += packers {
				blob := make([]byte, 1<<20)
				_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(blob) // never fails
				row := snapshot.JoinRow(nil, copied.Wires(), [][]byte{blob})
				chunks[i] = snapshot.Chunk{Rows: 1, Raw: int64(len(row))}
				chunks[i].Sum.Add(row)
				ref, err := p.Add(working, snapshot.AppendRow(nil, row))
				if err != nil {
					return err
				}
				chunks[i].Ref = ref
			}
			return p.Flush(working)
		})
	}
	if err := group.Wait(); err != nil {
		return snapshot.Manifest{}, err
	}
	m := snapshot.Manifest{Format: snapshot.Format, ID: id, Product: "shop", Epoch: 1, Server: "db4", Started: now, Point: now, Full: true}
	table := snapshot.TableSummary{TableID: copied.ID(), Method: "whole"}
	for _, c := range chunks {
		table.Rows += c.Rows
		table.Bytes += c.Raw
		table.Sum.Join(c.Sum)
	}
	m.Tables = []snapshot.TableSummary{table}
	m.Totals = snapshot.Totals{Tables: 1, Rows: table.Rows, Bytes: table.Bytes}
	for name, part := range map[string]struct {
		to      *snapshot.Ref
		content any
	}{
		"schema":  {&m.Schema, snapshot.Schema{Tables: []snapshot.Table{copied}}},
		"catalog": {&m.Catalog, snapshot.Catalog{Tables: []snapshot.TableData{{TableID: copied.ID(), Chunks: chunks}}}},
	} {
		plain, err := json.Marshal(part.content)
		if err != nil {
			return snapshot.Manifest{}, err
		}
		if *part.to, err = snapshot.PutEncoded(ctx, store, codec, prefix+name, plain); err != nil {
			return snapshot.Manifest{}, err
		}
	}
	m.Finished = time.Now().UTC()
	return m, snapshot.PutManifest(ctx, store, codec, m)
}

func ageCodec(t *testing.T) *snapshot.Codec {
	t.Helper()
	identity, err := snapshot.GenerateKey()
	require.NoError(t, err)
	keys, err := snapshot.ParseKeys([]string{identity.Recipient().String()}, strings.NewReader(identity.String()))
	require.NoError(t, err)
	codec, err := snapshot.NewEncryptedCodec(keys)
	require.NoError(t, err)
	return codec
}

func requireWhole(t *testing.T, store object.Store, codec *snapshot.Codec, want int) []snapshot.Manifest {
	t.Helper()
	all, errs := snapshot.List(t.Context(), store, codec, "shop")
	require.Empty(t, errs)
	require.Len(t, all, want)
	for _, m := range all {
		report, err := snapshot.Verify(t.Context(), store, codec, m, true)
		require.NoError(t, err)
		assert.Equal(t, m.Totals.Rows, report.Rows)
	}
	return all
}

// anyAge is a grace period that has always passed: S3 tells the time in whole seconds.
const anyAge = -time.Minute

func TestBackupsAreStoredAndReplicatedInStrictS3Service(t *testing.T) {
	store, codec := strict(t, false)(s3.Options{}), ageCodec(t)
	m, err := takeCopy(t.Context(), store, codec, 45)
	require.NoError(t, err)
	requireWhole(t, store, codec, 1)
	further := openDir(t, t.TempDir())
	require.NoError(t, snapshot.CopySnapshot(t.Context(), store, further, codec, "shop", m.ID))
	requireWhole(t, further, codec, 1)
	back := strict(t, false)(s3.Options{})
	repository := &snapshot.Repository{Product: "shop", Codec: codec,
		Stores: []snapshot.NamedStore{{Name: "further", Store: further}, {Name: "back", Store: back}}}
	var brought []string
	require.NoError(t, repository.Fill(t.Context(), repository.Stores[1], snapshot.DefaultRetention, func(id, _ string, _ time.Duration) {
		brought = append(brought, id)
	}))
	assert.Equal(t, []string{m.ID}, brought)
	requireWhole(t, back, codec, 1)

	for name, store := range map[string]object.Store{"s3": store, "dir": further} {
		// An unfinished upload among complete objects.
		u, err := store.Upload(t.Context(), snapshot.DataPrefix("shop", "20000101T000000Z-e1-aaaaaa")+"w0-000001")
		require.NoError(t, err)
		require.NoError(t, u.Write(t.Context(), make([]byte, 20<<20)))
		_, err = store.Put(t.Context(), snapshot.DataPrefix("shop", "20000101T000000Z-e1-aaaaaa")+"w1-000001", []byte("x"), object.Always)
		require.NoError(t, err)
		report, err := snapshot.Sweep(t.Context(), snapshot.SweepRequest{Store: store, Codec: codec, Product: "shop"})
		require.NoError(t, err, name)
		assert.Zero(t, report.Removed+report.Discarded, "%s: it may yet be finished", name)
		report, err = snapshot.Sweep(t.Context(), snapshot.SweepRequest{Store: store, Codec: codec, Product: "shop", Grace: anyAge})
		require.NoError(t, err, name)
		assert.Empty(t, report.Held)
		assert.Empty(t, report.Warnings)
		assert.Equal(t, 1, report.Removed, name)
		assert.Equal(t, 1, report.Discarded, name)
		requireWhole(t, store, codec, 1)
		require.NoError(t, u.Abort(t.Context()))
	}
}

// The store is killed in the midst of a snapshot, again and again. A patient client
// finishes it; one that gives up leaves nothing that is listed, and a sweep removes
// what is left.
func TestBackupsSurviveKilledS3Service(t *testing.T) {
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	service, err := s3mock.NewStrict(t.Context(), t.TempDir(), false, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	open := func(persist time.Duration) object.Store {
		store, err := storeurl.Open(t.Context(), service.URL(""), s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey,
			Persist: persist, Attempts: 1})
		require.NoError(t, err)
		return store
	}
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	const rows, kills = 50, 2
	whole := 0
	for _, patient := range []bool{false, true} {
		for range kills {
			persist := 2 * time.Minute
			if !patient {
				persist = -1
			}
			killing := &killed{Store: open(persist), service: service, at: 20<<20 + rand.IntN(20<<20), restart: patient}
			_, err := takeCopy(t.Context(), killing, codec, rows)
			if patient {
				require.NoError(t, err)
				whole++
			} else {
				require.Error(t, err)
				require.NoError(t, service.Start(t.Context()))
			}
			requireWhole(t, open(time.Minute), codec, whole)
		}
	}
	store := open(time.Minute)
	report, err := snapshot.Sweep(t.Context(), snapshot.SweepRequest{Store: store, Codec: codec, Product: "shop", Grace: anyAge})
	require.NoError(t, err)
	assert.Empty(t, report.Held)
	assert.Empty(t, report.Warnings)
	requireWhole(t, store, codec, whole)
	assert.NotZero(t, report.Discarded)
	left, err := store.Unfinished(t.Context(), "")
	require.NoError(t, err)
	assert.Empty(t, left)
	t.Logf("removed %d objects of %d bytes and %d uploads", report.Removed, report.RemovedBytes, report.Discarded)
}

// killed kills the service after so many bytes were written, and may start it again.
type killed struct {
	object.Store
	service *s3mock.Strict
	at      int
	restart bool
	written atomic.Int64
	once    sync.Once
}

// Upload implements object.Store.
func (k *killed) Upload(ctx context.Context, key string) (object.Upload, error) {
	u, err := k.Store.Upload(ctx, key)
	return &killedUpload{u, k}, err
}

type killedUpload struct {
	object.Upload
	k *killed
}

// Write implements object.Upload.
func (u *killedUpload) Write(ctx context.Context, p []byte) (err error) {
	if u.k.written.Add(int64(len(p))) > int64(u.k.at) {
		u.k.once.Do(func() {
			u.k.service.Kill()
			if u.k.restart {
				err = u.k.service.Start(ctx)
			}
		})
	}
	if err != nil {
		return err
	}
	return u.Upload.Write(ctx, p)
}

// An intruder deletes everything that the credentials of the dump machine can delete.
func TestUndeleteRecoversDeletedBackups(t *testing.T) {
	ctx := t.Context()
	store := strict(t, true)(s3.Options{Lock: s3.Lock{Mode: "compliance", Days: 1, Of: snapshot.IsImmutable}})
	codec := ageCodec(t)
	for range 2 {
		_, err := takeCopy(ctx, store, codec, 2)
		require.NoError(t, err)
	}
	before := requireWhole(t, store, codec, 2)
	repository := &snapshot.Repository{Product: before[0].Product, Stores: []snapshot.NamedStore{{Name: "locked", Store: store}}, Codec: codec}
	require.NoError(t, repository.Hidden(ctx))
	for range 2 { // each time there is one marker more
		entries, err := store.List(ctx, "")
		require.NoError(t, err)
		for _, e := range entries {
			require.NoError(t, store.Delete(ctx, e.Key))
		}
		for _, m := range before {
			require.NoError(t, store.Delete(ctx, snapshot.ManifestKey(m.Product, m.ID)))
		}
	}
	requireWhole(t, store, codec, 0)
	_, _, err := repository.Find(ctx, "", time.Time{})
	require.ErrorIs(t, err, snapshot.ErrNoSnapshot)
	require.ErrorContains(t, err, "backup undelete "+before[0].Product)

	back, err := repository.Undelete(ctx, repository.Stores[0])
	require.NoError(t, err)
	assert.Len(t, back.Snapshots, 2)
	assert.Equal(t, before, requireWhole(t, store, codec, 2))
	require.NoError(t, repository.Hidden(ctx))
}

// They are overwritten with what is locked in its turn, with what is not, and deleted on top of that.
func TestUndeleteRecoversOverwrittenBackups(t *testing.T) {
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	ctx := t.Context()
	service, err := s3mock.NewStrict(ctx, t.TempDir(), true, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	open := func(lock s3.Lock) object.Store {
		store, err := storeurl.Open(ctx, service.URL("a b+c"),
			s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey, Lock: lock})
		require.NoError(t, err)
		return store
	}
	locked := open(s3.Lock{Mode: "compliance", Days: 1, Of: snapshot.IsImmutable})
	unlocked := open(s3.Lock{})
	codec := ageCodec(t)
	for name, overwrite := range map[string]func(key string) error{
		"unlocked": func(key string) error {
			_, err := unlocked.Put(ctx, key, []byte("rubbish"), object.Always)
			return err
		},
		"locked": func(key string) error {
			_, err := locked.Put(ctx, key, []byte("rubbish"), object.Always)
			return err
		},
		"locked, then deleted": func(key string) error {
			_, err := locked.Put(ctx, key, []byte("rubbish"), object.Always)
			return errors.Join(err, locked.Delete(ctx, key))
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := takeCopy(ctx, locked, codec, 2)
			require.NoError(t, err)
			before, errs := snapshot.List(ctx, locked, codec, "shop")
			require.Empty(t, errs)
			entries, err := locked.List(ctx, "")
			require.NoError(t, err)
			for _, e := range entries {
				if snapshot.IsImmutable(e.Key) {
					require.NoError(t, overwrite(e.Key))
				}
			}
			repository := &snapshot.Repository{Product: "shop", Stores: []snapshot.NamedStore{{Name: "locked", Store: unlocked}}, Codec: codec}
			require.ErrorContains(t, repository.Hidden(ctx), "backup undelete shop")
			back, err := repository.Undelete(ctx, repository.Stores[0])
			require.NoError(t, err)
			assert.Len(t, back.Snapshots, len(before))
			assert.Equal(t, before, requireWhole(t, unlocked, codec, len(before)))
			require.NoError(t, repository.Hidden(ctx))
			back, err = repository.Undelete(ctx, repository.Stores[0])
			require.NoError(t, err)
			assert.Empty(t, back.Snapshots)
		})
	}
}
