package dump

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/scratch"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
)

var backedUp = gtidset.Must("11111111-1111-1111-1111-111111111111:1-7")

// findMysqld returns the path of a real mysqld, or skips the rest of a short test.
func findMysqld(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a real MySQL server")
	}
	in, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	return in.Mysqld
}

func memoryRepository(t *testing.T) *snapshot.Repository {
	t.Helper()
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	return &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Name: "only", Store: objecttest.NewMemory()}}}
}

// chooseLogical stores a snapshot of a schema without tables, and chooses it.
func chooseLogical(t *testing.T, d *snapshot.Repository, schema snapshot.Schema) restore.Choice {
	t.Helper()
	at := time.Now()
	m := snapshot.Manifest{Format: snapshot.Format, ID: snapshot.NewID(at, 1), Product: d.Product, Epoch: 1, Version: "8.0.34",
		Started: at, Point: at, Finished: at, Full: true, GTIDs: backedUp}
	put := func(name string, content any) snapshot.Ref {
		plain, err := json.Marshal(content)
		require.NoError(t, err)
		ref, err := snapshot.PutEncoded(t.Context(), d.Stores[0].Store, d.Codec, snapshot.DataPrefix(d.Product, m.ID)+name, plain)
		require.NoError(t, err)
		return ref
	}
	m.Schema, m.Catalog = put("schema", schema), put("catalog", snapshot.Catalog{})
	require.NoError(t, snapshot.PutManifest(t.Context(), d.Stores[0].Store, d.Codec, m))
	choice, err := restore.Choose(t.Context(), d, restore.Wanted{SnapshotOnly: true})
	require.NoError(t, err)
	return choice
}

// dirCloner gives a directory as the clone of a server that has executed backedUp.
type dirCloner string

func (c dirCloner) Clone(context.Context, []string, func(int64, int64)) (snapshot.Clone, error) {
	return snapshot.Clone{Dir: string(c), Remove: func() error { return nil },
		About: snapshot.PointInfo{Version: "8.4.6", At: time.Now(), GTIDs: backedUp}}, nil
}

// choosePhysical stores the files in dataDir as a physical base, and chooses it.
func choosePhysical(t *testing.T, dataDir string) restore.Choice {
	t.Helper()
	d := memoryRepository(t)
	_, err := take.Physical(t.Context(),
		take.Request{Store: d.Stores[0].Store, Codec: d.Codec, Product: d.Product, Epoch: 1, Workers: 2}, dirCloner(dataDir))
	require.NoError(t, err)
	plan, err := restore.PlanNewServer(t.Context(), d, restore.Wanted{SnapshotOnly: true}, restore.Physical,
		restore.Machine{Version: func(context.Context) (string, error) { return "8.4.6", nil }})
	require.NoError(t, err)
	return plan.Choice
}

func TestRestoreThatCannotResumeRemovesItsServer(t *testing.T) {
	testenv.Long(t)
	ctx, mysqld, dir := t.Context(), findMysqld(t), filepath.Join(t.TempDir(), "new")
	killed, err := scratch.New(ctx, scratch.Options{Dir: dir, Mysqld: mysqld, Snapshot: partRestoreID})
	require.NoError(t, err)
	require.NoError(t, killed.Stop(ctx))
	base := choosePhysical(t, filepath.Join(dir, "data"))
	d := memoryRepository(t)
	refused := chooseLogical(t, d, snapshot.Schema{Databases: []snapshot.Database{{Name: "d", Create: "CREATE DATABASE `d` NONSENSE"}}})

	t.Run("one database, after a restore that was killed", func(t *testing.T) {
		part := PartRestore{Mysqld: mysqld, Part: restore.Selection{Databases: []string{"d"}}}
		left := filepath.Join(dir, "left")
		require.NoError(t, os.WriteFile(left, nil, 0o600))
		var reused atomic.Bool // as of the last read of the store, for which a server runs
		d.Stores[0].Store.(*objecttest.Memory).Inject(func(context.Context, objecttest.Call) objecttest.Fault {
			_, err := os.Stat(left)
			reused.Store(err == nil)
			return objecttest.Fault{}
		})
		_, err := part.New(ctx, dir, refused, restore.Options{})
		assert.False(t, reused.Load(), "the server of the killed restore is removed first")
		require.ErrorContains(t, err, "Error 1064")
		assert.NoDirExists(t, dir)
	})
	t.Run("a physical base with other GTIDs than its manifest", func(t *testing.T) {
		_, err := NewServer{Dir: dir, Mysqld: mysqld}.Restore(ctx, base, restore.Options{})
		require.ErrorAs(t, err, new(*UnusableBaseError))
		assert.ErrorContains(t, err, "should hold "+backedUp.String())
		assert.NoDirExists(t, dir)
	})
	t.Run("a definition that the server refuses", func(t *testing.T) {
		_, err := NewServer{Dir: dir, Mysqld: mysqld}.Restore(ctx, refused, restore.Options{})
		require.ErrorContains(t, err, "Error 1064")
		assert.NotErrorAs(t, err, new(*PartialRestoreError))
		assert.NoDirExists(t, dir)
	})
}

func TestPhysicalBaseIsUnusableIfDamagedAndNotIfItsStoreIsAway(t *testing.T) {
	files := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(files, "ibdata1"), []byte("pages"), 0o600))
	base := choosePhysical(t, files)
	base.From.Store = object.Refusing{Err: object.ErrUnavailable}
	_, err := NewServer{Dir: t.TempDir()}.Restore(t.Context(), base, restore.Options{})
	assert.NotErrorAs(t, err, new(*UnusableBaseError))
	assert.ErrorIs(t, err, object.ErrUnavailable)
	base.From.Store = object.Refusing{Err: object.ErrNotFound}
	_, err = NewServer{Dir: t.TempDir()}.Restore(t.Context(), base, restore.Options{})
	assert.ErrorAs(t, err, new(*UnusableBaseError))
}

func TestInterruptedUnpackingIsKeptAtAMountPoint(t *testing.T) {
	testenv.Long(t)
	files, dir := t.TempDir(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(files, "ibdata1"), make([]byte, 20<<20), 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	base, server := choosePhysical(t, files), NewServer{Dir: dir, Mysqld: findMysqld(t)}
	attempt := func(stopAt int64) (fetched int, err error) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		base.From.Store.(*objecttest.Memory).Inject(func(_ context.Context, call objecttest.Call) objecttest.Fault {
			fetched += strings.Count(call.Key, base.Manifest.ID+"/"+snapshot.FilePacks)
			return objecttest.Fault{}
		})
		_, err = server.Restore(ctx, base, restore.Options{Progress: func(p restore.Progress) {
			if p.Bytes >= stopAt {
				cancel()
			}
		}})
		return fetched, err
	}
	_, err := attempt(8 << 20)
	require.ErrorIs(t, err, scratch.ErrFilesKept)
	fetched, err := attempt(1 << 30)
	assert.Equal(t, 2, fetched, "of three chunks")
	require.ErrorAs(t, err, new(*UnusableBaseError), "no server starts on these files")
	assert.DirExists(t, filepath.Join(dir, "lost+found"))
	assert.NoDirExists(t, filepath.Join(dir, "data"))
}

func TestTemporaryServerThatFailsToStartLeavesNoDirectory(t *testing.T) {
	parent := t.TempDir()
	servers := tempServerFactory{dir: parent, mysqld: filepath.Join(parent, "missing-mysqld")}
	_, err := servers.Start(t.Context(), nil, restore.Size{})
	assert.ErrorContains(t, err, "missing-mysqld")
	assertEmptyDir(t, parent)
}
