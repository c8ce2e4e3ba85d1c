package enroll

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestNewDumpHostInheritsTheBackupStoreAndPolicy(t *testing.T) {
	watchers, own := "file://"+t.TempDir(), "file://"+t.TempDir()
	enroll := func(o Options) config.Dump {
		h, plan := &host{Options: o, product: "shop"}, &Plan{}
		b := h.planBackups(t.Context(), plan, api.Grant{Store: watchers})
		for _, step := range plan.Steps {
			require.NoError(t, step.do(t.Context()), step.Text)
		}
		written, err := config.LoadDump(saved(t, dumpYAML("shop", "db4", "127.0.0.1:3306", "dump", b.store, false, false)+b.encryption.yaml()))
		require.NoError(t, err)
		return written
	}
	key := Encryption{Identity: "a private key", Recipients: []string{"age1host"}, file: IdentityName}
	assert.Equal(t, key.Recipients, enroll(Options{Encryption: key}).Encryption.Recipients)
	store, err := backupStore{store: watchers}.open(t.Context())
	require.NoError(t, err)
	policy := snapshot.Policy{Recipients: []string{"age1safe", "age1host"}, Retention: &snapshot.DefaultRetention}
	require.NoError(t, snapshot.WritePolicy(t.Context(), store, "shop", policy))

	assert.Equal(t, config.Encryption{Recipients: policy.Recipients}, enroll(Options{}).Encryption, "without --identity")
	assert.Equal(t, policy.Recipients, enroll(Options{Encryption: key}).Encryption.Recipients, "with one of the keys")
	changed := Encryption{Identity: "two private keys", Recipients: []string{"age1old", "age1host"}, file: IdentityName}
	assert.Equal(t, policy.Recipients, enroll(Options{Encryption: changed}).Encryption.Recipients, "with a retired key too")
	assert.Equal(t, policy.Recipients, enroll(Options{BackupStore: own}).Encryption.Recipients, "into a new store")
	moved, _ := backupStore{store: own}.readPolicy(t.Context(), "shop")
	assert.Equal(t, &policy, moved)
	assert.Equal(t, own, enroll(Options{}).Stores[0].URL, "the next host finds that store")
}

func TestDumpHostEnrolledOnAStoreCopyDoesNotUseTheOriginalStore(t *testing.T) {
	watchers, copied, own := t.TempDir(), t.TempDir(), "file://"+t.TempDir()
	enroll := func(dir string, o Options) string {
		h, plan := &host{Options: o, product: "shop"}, &Plan{}
		b := h.planBackups(t.Context(), plan, api.Grant{Store: "file://" + dir})
		for _, step := range plan.Steps {
			require.NoError(t, step.do(t.Context()), step.Text)
		}
		return b.store
	}
	enroll(watchers, Options{BackupStore: own})
	require.NoError(t, os.CopyFS(copied, os.DirFS(watchers)))
	assert.Equal(t, own, enroll(watchers+"/", Options{}))
	for range 2 {
		assert.Equal(t, "file://"+copied, enroll(copied, Options{}))
	}
}

func TestDumpHostGetsTheInstallationsIdentityUnlessItsBackupsHaveAnother(t *testing.T) {
	granted := grantedEncryption(api.Settings{Identity: "of all", Recipients: []string{"age1all"}})
	own := Encryption{"its own", []string{"age1own"}, IdentityName}
	for name, c := range map[string]struct {
		given, granted Encryption
		stored         []string
		identity, file string
	}{
		"first backups":             {granted: granted, identity: "of all", file: "identity.txt"},
		"a replaced host":           {granted: granted, stored: []string{"age1safe", "age1all"}, identity: "of all", file: "identity.txt"},
		"backups for another key":   {granted: granted, stored: own.Recipients},
		"its own beside a watcher":  {given: own, granted: granted, identity: "its own", file: "identity-shop.txt"},
		"the same one is given":     {given: granted, granted: granted, identity: "of all", file: "identity.txt"},
		"an upgraded site, its own": {given: own, identity: "its own", file: "identity.txt"},
		"an upgraded site":          {},
	} {
		got := chooseEncryption("shop", c.given, c.granted, c.stored)
		assert.Equal(t, []string{c.identity, c.file}, []string{got.Identity, got.file}, name)
	}
}
