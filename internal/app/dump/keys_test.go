package dump

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/object/dir"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/memnet"
)

// sealedBy returns a piece of a backup, as the service would write it now.
func sealedBy(t *testing.T, s *Setup) []byte {
	codec, err := s.policies.codec(s.policy.Policy.Recipients)
	require.NoError(t, err)
	require.True(t, codec.Encrypts())
	sealed, err := codec.Seal(nil, []byte("rows"))
	require.NoError(t, err)
	return sealed
}

// opens reports whether a command on the service's host reads that piece.
func opens(t *testing.T, s *Setup, sealed []byte) bool {
	repository, err := OpenRepository(t.Context(), s.cfg)
	require.NoError(t, err)
	_, err = repository.Codec.Open(sealed)
	return err == nil
}

func newIdentityFile(t *testing.T, path string) agekey.Identities {
	text, err := snapshot.NewIdentity()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	keys, err := agekey.Parse(text)
	require.NoError(t, err)
	return keys
}

func TestIdentityOutlivesTheDumpHost(t *testing.T) {
	for name, lines := range map[string]string{"made by the service": "", "configured": "encryption: {identity: key}"} {
		t.Run(name, func(t *testing.T) {
			root, watchers := t.TempDir(), apitest.New()
			watchers.AddShop("shop")
			server := memnet.NewServer(t, apitest.NewHandler(watchers, apitest.Options{Feed: publish.NewFeed()}))
			client, err := api.NewClient([]string{server.URL}, nil)
			require.NoError(t, err)
			newIdentityFile(t, filepath.Join(root, "key"))

			t.Setenv("STATE_DIRECTORY", t.TempDir())
			lost, _ := startHost(t, root, lines, "one=one")
			_, err = lost.Encrypt(t.Context()) // without watchers, as an earlier release did
			require.NoError(t, err)
			lost.refreshPolicy(t.Context())
			sealed := sealedBy(t, lost)
			lost.client = client
			require.NoError(t, lost.shareKeys(t.Context()))

			t.Setenv("STATE_DIRECTORY", t.TempDir())
			next, _ := startHost(t, root, "", "one=one")
			require.False(t, opens(t, next, sealed))
			next.client = client
			require.NoError(t, next.shareKeys(t.Context()))
			next.refreshPolicy(t.Context())
			assert.True(t, opens(t, next, sealed))
			assert.False(t, next.lacksDecryptionKey())
			assert.Equal(t, lost.policy.Policy.Recipients, next.policy.Policy.Recipients)
		})
	}
}

func TestRunningServiceFollowsANewKeyWithoutAnEditOrARestart(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	root := t.TempDir()
	lost := newIdentityFile(t, filepath.Join(root, "lost")).Recipients()
	lines := "encryption: {recipients: [" + lost[0] + "]}" // as enroll writes it
	running, _ := startHost(t, root, lines, "one=one")
	require.True(t, running.lacksDecryptionKey())
	command, _ := startHost(t, root, lines, "one=one")
	policy, err := command.BeginAnew(t.Context())
	require.NoError(t, err)
	assert.Equal(t, lost, policy.Retired)

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		running.awaitPolicyChange(ctx)
		assert.NoError(t, ctx.Err())
	})
	assert.Equal(t, policy.Recipients, running.policy.Policy.Recipients)
	assert.True(t, opens(t, running, sealedBy(t, running)))
	assert.Empty(t, running.checkPolicy(t.Context()).Problems)
}

func TestEitherKindOfKeyFollowsTheOther(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	root := t.TempDir()
	newIdentityFile(t, filepath.Join(root, "classic"))
	hybrid, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(root, "hybrid"), []byte(hybrid.String()), 0o600))

	first, _ := startHost(t, root, "encryption: {identity: classic}", "one=one")
	added, _ := startHost(t, root, "encryption: {identity: hybrid}", "one=one")
	assert.True(t, opens(t, first, sealedBy(t, added)))
	assert.True(t, opens(t, added, sealedBy(t, added)))

	changed, _ := startHost(t, root, "encryption: {identity: hybrid, recipients: ["+hybrid.Recipient().String()+"]}", "one=one")
	outdated, _ := startHost(t, root, "encryption: {identity: classic}", "one=one")
	assert.False(t, opens(t, first, sealedBy(t, outdated)))
	assert.True(t, opens(t, changed, sealedBy(t, outdated)))

	_, err = changed.BeginAnew(t.Context())
	require.NoError(t, err)
	changed.refreshPolicy(t.Context())
	assert.NotContains(t, changed.policy.Policy.Recipients, hybrid.Recipient().String())
	copied, err := agekey.ReadFile(changed.cfg.IdentityFile())
	require.NoError(t, err)
	assert.Equal(t, append([]string{hybrid.Recipient().String()}, changed.policy.Policy.Recipients...), copied.Recipients(),
		"the file that a person is told to copy has both")
}

func TestRecipientThatDoesNotFitTheConfiguredIdentityIsNotStored(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	root := t.TempDir()
	own := newIdentityFile(t, filepath.Join(root, "key")).Recipients()
	other := newIdentityFile(t, filepath.Join(root, "other")).Recipients()
	startHost(t, root, "encryption: {identity: key}", "one=one")
	_, log := startHost(t, root, "encryption: {identity: key, recipients: ["+other[0]+"]}", "one=one")
	assert.Contains(t, log, "do not fit")
	next, _ := startHost(t, root, "", "one=one")
	assert.Equal(t, own, next.policy.Policy.Recipients)
}

func TestKeyThatAnEarlierReleaseHasRetiredStaysRetired(t *testing.T) {
	for _, lines := range []string{"encryption: {identity: old}", "encryption: {identity: old, recipients: [NEW, OLD]}"} {
		t.Setenv("STATE_DIRECTORY", t.TempDir())
		ctx, root := t.Context(), t.TempDir()
		old := newIdentityFile(t, filepath.Join(root, "old")).Recipients()
		fresh := newIdentityFile(t, filepath.Join(root, "new")).Recipients()
		store, err := dir.Open(filepath.Join(root, "one"), time.Minute)
		require.NoError(t, err)
		codec, err := newCodec(old, nil)
		require.NoError(t, err)
		at := time.Now().UTC()
		m := snapshot.Manifest{Format: 1, ID: snapshot.NewID(at, 1), Product: "shop", Started: at, Point: at, Finished: at, Recipients: old}
		m.Catalog, err = snapshot.PutEncoded(ctx, store, codec, snapshot.DataPrefix("shop", m.ID)+"catalog", []byte("{}"))
		require.NoError(t, err)
		m.Schema = m.Catalog
		require.NoError(t, snapshot.PutManifest(ctx, store, codec, m))
		require.NoError(t, snapshot.WritePolicy(ctx, store, "shop", snapshot.Policy{Retention: &snapshot.DefaultRetention, Recipients: fresh}))

		startHost(t, root, strings.NewReplacer("NEW", fresh[0], "OLD", old[0]).Replace(lines), "one=one")
		stored, err := snapshot.ReadPolicy(ctx, store, "shop")
		require.NoError(t, err)
		assert.Equal(t, fresh, stored.Recipients, lines)
		assert.Equal(t, old, stored.Retired, lines)
	}
}
