package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestOnlyACopyOfTheRightIdentityEndsTheWarning(t *testing.T) {
	s, dir := newShell(t), t.TempDir()
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	identity, err := snapshot.NewIdentity()
	require.NoError(t, err)
	other, err := snapshot.NewIdentity()
	require.NoError(t, err)
	keys, err := agekey.Parse(identity)
	require.NoError(t, err)
	recipients := keys.Recipients()
	original := write("identity.txt", identity)
	s.env["FAILOVERD_DUMP_CONFIG"] = write("dump.yaml", "product: shop\nserver: {name: db4, addr: \"127.0.0.1:1\"}\n"+
		"mysql: {user: d, password: {env: HOME}}\nstores: [{name: a, url: \"file://"+dir+"\"}]\nencryption: {identity: identity.txt}\n")
	s.dump(func(r *wire.Report) { r.Encryption = &wire.Encryption{Recipients: recipients} })

	for _, c := range []struct {
		copy, says string
		code       int
		warns      bool
	}{
		{"", original, cli.ExitDone, true},
		{original, "is the original", cli.ExitRefused, true},
		{write("other", other), "does not open", cli.ExitRefused, true},
		{write("public", recipients[0]), "no valid age identity", cli.ExitUsage, true},
		{strings.Split(identity, "\n")[2], "no file", cli.ExitUsage, true},
		{write("copy", identity), "opens the backups", cli.ExitDone, false},
	} {
		code, out, errs := s.run(strings.TrimSpace("backup identity shop " + c.copy))
		assert.Equal(t, c.code, code, errs)
		assert.Contains(t, strings.Join(strings.Fields(out+errs), " "), c.says)
		_, status, _ := s.run("status -o json")
		assert.Equal(t, c.warns, strings.Contains(status, "identity-not-kept"), c.says)
		assert.NotContains(t, out+errs+status, "AGE-SECRET-KEY")
	}
}

func expectExit(t *testing.T, s *shell, command string, want int, says string) {
	t.Helper()
	code, _, errs := s.run(command)
	require.Equal(t, want, code, "%s: %s", command, errs)
	assert.Contains(t, strings.Join(strings.Fields(errs), " "), says, command)
}

func newKeys(t *testing.T) agekey.Identities {
	text, err := snapshot.NewIdentity()
	require.NoError(t, err)
	keys, err := agekey.Parse(text)
	require.NoError(t, err)
	return keys
}

func TestFirstModeAutoNeedsTheCopyAndTakesIt(t *testing.T) {
	s, keys := newShell(t), newKeys(t)
	s.backend.Must(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{apitest.Shop("blog")}}})
	s.backend.See("blog", apitest.HealthyViews("blog")...)
	for _, product := range []string{"blog", "shop"} {
		s.backend.Must(journal.Command{Encryption: &journal.SetEncryption{Product: product, Recipients: keys.Recipients()}})
	}
	expectExit(t, s, "mode shop auto", cli.ExitDone, "")
	expectExit(t, s, "mode shop observe", cli.ExitDone, "")
	s.backend.State().History = nil
	expectExit(t, s, "mode shop auto", cli.ExitDone, "") // it has had failovers, and keeps them

	_, status, _ := s.run("status blog -o json")
	assert.Contains(t, status, `"failoverd mode blog auto --identity COPY"`)
	expectExit(t, s, "mode blog auto", cli.ExitRefused, "--identity COPY")
	s.in = newKeys(t).File()
	expectExit(t, s, "mode blog auto --identity -", cli.ExitRefused, "does not open")
	require.Equal(t, topology.Observe, s.backend.State().Products["blog"].Chain.Mode)
	s.in = `title,notes` + "\r\n" + `blog,"` + strings.ReplaceAll(keys.File(), "\n", " ") + `"`
	expectExit(t, s, "mode blog auto --identity -", cli.ExitDone, "")
	assert.Equal(t, topology.Auto, s.backend.State().Products["blog"].Chain.Mode)
}

func TestLostIdentityPagesUntilTheWatchersHaveItAndThenItCanBeSaved(t *testing.T) {
	s, keys, path := newShell(t), newKeys(t), filepath.Join(t.TempDir(), "saved")
	s.dump(func(r *wire.Report) {
		r.Encryption = &wire.Encryption{Recipients: keys.Recipients(), Lacks: keys.Recipients()}
	})
	_, status, _ := s.run("status -o json")
	assert.Contains(t, status, `"failoverd backup run --new-key"`)
	expectExit(t, s, "backup identity shop --save "+path, cli.ExitRefused, "have no identity")

	s.backend.Must(journal.Command{Identities: &journal.AddIdentities{Product: "shop",
		Identities: []journal.Identity{{Recipient: keys[0].Recipient, Key: keys[0].Secret()}}}})
	_, status, _ = s.run("status -o json")
	assert.NotContains(t, status, "identity-lost")
	assert.Contains(t, status, "identity-not-kept")
	expectExit(t, s, "backup identity shop --save "+path, cli.ExitDone, "")
	saved, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, keys.File(), string(saved))
	expectExit(t, s, "backup identity shop --save "+path, cli.ExitUsage, "new file")
}

func TestKeyInPlaceOfItsFileIsNotRepeated(t *testing.T) {
	s, key, store := newShell(t), newKeys(t)[0].Secret(), " --store file://"+t.TempDir()
	for _, command := range []string{"mode shop auto", "errant shop", "backup ls shop" + store, "backup verify shop" + store} {
		code, out, errs := s.run(command + " --identity " + key)
		assert.Equal(t, cli.ExitUsage, code, command)
		assert.Contains(t, strings.Join(strings.Fields(errs), " "), "the key itself", command)
		assert.NotContains(t, out+errs, key[20:40], command)
	}
}
