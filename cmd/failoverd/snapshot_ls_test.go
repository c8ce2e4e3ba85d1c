package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
)

func TestBackupLsAndShowPrintEncryptionRangeAndDamage(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, released.Third.Unpack(dir))
	for _, c := range []struct{ store, command, says string }{
		{"encrypted", "ls shop", "backups: encrypted; a restore can reach any moment from 2026-12-26 13:11:28 UTC to 2026-12-26 13:11:30 UTC"},
		{"encrypted", "ls shop -o json", `"encrypted": true, "restorableUntil": "2026-12-26T13:11:30`},
		{"store", "ls shop", "backups: not encrypted; a restore can reach any moment from 2026-12-26 13:10:52 UTC to 2026-12-26 13:11:23 UTC"},
		{"store", "show shop", "encrypted no restores any moment until 2026-12-26 13:11:23 UTC"},
		{"store", "show shop -o json", `"encrypted": false, "restorableUntil": "2026-12-26T13:11:23`},
		{"store", "show shop 20261226T131112Z-e1-8e42ec", "FILE SIZE #innodb_redo 0 B #innodb_redo/#ib_redo0 2.1 MB horrors 0 B"},
		{"damaged", "ls shop", "damaged: " + released.DamagedSnapshots[0] + ": shop.orders"},
		{"damaged", "show shop " + released.DamagedSnapshots[1], "damaged: shop.orders"},
	} {
		code, out, errs := alone(t, append(strings.Fields("backup "+c.command), "--store=file://"+filepath.Join(dir, "copies", c.store))...)
		require.Zero(t, code, errs)
		assert.Contains(t, strings.Join(strings.Fields(out), " "), c.says)
	}
}
