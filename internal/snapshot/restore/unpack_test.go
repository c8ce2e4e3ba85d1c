package restore

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// filesCloner gives a directory as the clone of a server.
type filesCloner struct{ dir string }

func (c filesCloner) Clone(context.Context, []string, func(int64, int64)) (snapshot.Clone, error) {
	return snapshot.Clone{Dir: c.dir, Remove: func() error { return os.RemoveAll(c.dir) }, About: snapshot.PointInfo{Version: "8.4.2",
		At: time.Now(), GTIDs: gtidset.Must("11111111-1111-1111-1111-111111111111:1-7")}}, nil
}

func TestEncryptedPhysicalBackupIsCopiedVerifiedAndUnpacked(t *testing.T) {
	ctx := t.Context()
	large := make([]byte, 9<<20) // more than one chunk
	_, _ = rand.Read(large[8<<20-100 : 8<<20+100])
	files := map[string][]byte{"ibdata1": large, "shop/t.ibd": []byte("secret rows"), "mysql/slow_log.CSV": {}}
	clone := t.TempDir()
	for _, dir := range []string{"shop", "mysql", "without_tables"} {
		require.NoError(t, os.Mkdir(filepath.Join(clone, dir), 0o700))
	}
	for name, body := range files {
		require.NoError(t, os.WriteFile(filepath.Join(clone, name), body, 0o600))
	}
	identity, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	keys := snapshot.EncryptionKeys{Recipients: []age.Recipient{identity.Recipient()}}
	public, err := snapshot.NewEncryptedCodec(keys)
	require.NoError(t, err)
	keys.Identities = []age.Identity{identity}
	codec, err := snapshot.NewEncryptedCodec(keys)
	require.NoError(t, err)

	near, far := objecttest.NewMemory(), objecttest.NewMemory()
	m, err := take.Physical(ctx, take.Request{Store: near, Codec: public, Product: "shop", Epoch: 1, Workers: 2},
		filesCloner{clone})
	require.NoError(t, err)
	assert.NoDirExists(t, clone)
	assert.Greater(t, m.Format, snapshot.Format, "releases without physical bases refuse it")
	blind := &snapshot.Repository{Product: "shop", Codec: public, Stores: []snapshot.NamedStore{{Name: "near", Store: near}}}
	outlined, errs := blind.List(ctx)
	require.Empty(t, errs)
	assert.True(t, outlined[0].Physical, "that is known without the identity")
	require.NoError(t, snapshot.CopySnapshot(ctx, near, far, codec, "shop", m.ID))
	_, err = snapshot.Verify(ctx, far, codec, m, true)
	require.NoError(t, err)

	repository := &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Name: "far", Store: far}}}
	_, err = Choose(ctx, repository, Wanted{SnapshotOnly: true})
	require.ErrorIs(t, err, snapshot.ErrNoSnapshot, "a restore of rows never takes a base")
	_, err = Choose(ctx, repository, Wanted{SnapshotOnly: true, Snapshot: m.ID})
	require.ErrorIs(t, err, ErrMethod, "not even by its name")
	on := func(version string) Machine {
		return Machine{Version: func(context.Context) (string, error) { return version, nil }}
	}
	_, err = PlanNewServer(ctx, repository, Wanted{SnapshotOnly: true}, Physical, on("8.0.42"))
	require.ErrorIs(t, err, ErrMethod)
	plan, err := PlanNewServer(ctx, repository, Wanted{SnapshotOnly: true}, Faster, on("8.4.6"))
	require.NoError(t, err)
	assert.False(t, plan.FallBack(ctx), "there is nothing to fall back to")
	dir := t.TempDir()
	require.NoError(t, plan.Unpack(ctx, dir, Options{Workers: 2}))
	assert.DirExists(t, filepath.Join(dir, "without_tables"))
	for name, body := range files {
		have, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		assert.True(t, string(have) == string(body), name)
	}

	catalog, err := snapshot.LoadCatalog(ctx, far, codec, m)
	require.NoError(t, err)
	for _, file := range catalog.Tables {
		slices.Reverse(file.Chunks)
	}
	plain, err := json.Marshal(catalog)
	require.NoError(t, err)
	swapped := plan.Choice
	swapped.Manifest.Catalog, err = snapshot.PutEncoded(ctx, far, codec, m.Catalog.Key+"-swapped", plain)
	require.NoError(t, err)
	require.ErrorIs(t, swapped.Unpack(ctx, t.TempDir(), Options{}), snapshot.ErrDamaged, "two chunks of a file are swapped")

	packs, err := far.List(ctx, snapshot.DataPrefix("shop", m.ID)+"f")
	require.NoError(t, err)
	pack, err := far.Get(ctx, packs[0].Key)
	require.NoError(t, err)
	pack.Body[len(pack.Body)-1]++
	_, err = far.Put(ctx, packs[0].Key, pack.Body, object.Always)
	require.NoError(t, err)
	require.ErrorIs(t, plan.Unpack(ctx, t.TempDir(), Options{}), snapshot.ErrDamaged)
	_, err = snapshot.Verify(ctx, far, codec, m, false)
	require.ErrorIs(t, err, snapshot.ErrDamaged)
}
