package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestInitFileGetsTheProductsOwnPasswords(t *testing.T) {
	s, file := newShell(t), filepath.Join(t.TempDir(), "accounts.sql")
	own := journal.PasswordSet{}
	for _, account := range journal.Accounts {
		own[account] = "own-" + string(account)
	}
	s.backend.Must(journal.Command{Passwords: &journal.PasswordChange{Product: "shop", New: own}})
	code, _, errs := s.run("grants --dump --product shop --init-file " + file)
	require.Equal(t, cli.ExitDone, code, errs)
	sql, err := os.ReadFile(file)
	require.NoError(t, err)
	for user, password := range map[string]string{"failoverd_probe": "own-probe", "failoverd": "own-control",
		"failoverd_repl": "own-replication", "failoverd_dump": "own-dump"} {
		assert.Contains(t, string(sql), "'"+user+"'@'%' IDENTIFIED WITH caching_sha2_password BY '"+password+"'")
	}
	code, _, errs = s.run("grants --product blog --init-file " + file)
	assert.Equal(t, cli.ExitUsage, code)
	assert.Contains(t, errs, "blog")
}

func TestGrantsHaveTheHeartbeatTableUnlessTheServerIsToBeRestored(t *testing.T) {
	const table = "CREATE TABLE IF NOT EXISTS failoverd.heartbeat"
	s := newShell(t)
	_, plain, _ := s.run("grants")
	assert.Contains(t, plain, table)
	_, withFlag, _ := s.run("grants --write-probe")
	assert.Equal(t, plain, withFlag)

	for _, name := range []string{"PROBE", "CONTROL", "REPLICATION", "RESTORE"} {
		s.env["FAILOVERD_"+name+"_PASSWORD"] = "secret"
	}
	for flag, has := range map[string]bool{"": true, " --restore": false} {
		file := filepath.Join(t.TempDir(), "accounts.sql")
		code, _, errs := s.run("grants --init-file " + file + flag)
		require.Equal(t, cli.ExitDone, code, errs)
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Equal(t, has, strings.Contains(string(text), table), flag)
	}
}
