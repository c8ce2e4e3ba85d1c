package load_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	osexec "os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/backup/replace"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/horrors"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// TestRestorePreservesEdgeCaseSchemaAndRows copies what is known to be lost or changed on the way, and asks
// failoverd, the server and mysqldump whether the copy is the same.
//
//test:series
func TestRestorePreservesEdgeCaseSchemaAndRows(t *testing.T) {
	source, target := loadtest.Servers(t)
	loadtest.Do(t, source, "CREATE DATABASE shop", "SET GLOBAL time_zone = '+09:00'")
	t.Cleanup(func() { assert.NoError(t, source.Exec(context.Background(), "SET GLOBAL time_zone = DEFAULT")) })
	require.NoError(t, horrors.Load(t.Context(), source))
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	before, wanted := loadtest.TakeSnapshot(t, source, store, codec)
	require.Greater(t, len(before.Tables), 50)

	into, err := load.New(mysql.Config{Addr: target.Addr(), Account: loadtest.Loader}, load.Options{Workers: 2})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, into.Close()) })
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: before,
		Target: into, Workers: 2})
	require.NoError(t, err)
	for _, note := range report.Notes {
		assert.False(t, note.Differs, note.Text)
	}
	require.NoError(t, into.Close())

	after, got := loadtest.TakeSnapshot(t, target, objecttest.NewMemory(), codec)
	assert.Empty(t, restore.CompareSchemas(wanted, got))
	assert.Equal(t, before.GTIDs.String(), after.GTIDs.String())
	sums := func(m snapshot.Manifest) map[string]string {
		all := map[string]string{}
		for _, table := range m.Tables {
			all[table.TableID.String()] = table.Sum.String()
		}
		return all
	}
	assert.Equal(t, sums(before), sums(after))
	for _, table := range wanted.Tables {
		name := table.ID().Quoted()
		if table.Name == "json" {
			continue // CHECKSUM TABLE reads the declared precision of a DECIMAL in a document, which no query shows
		}
		assert.Equal(t, loadtest.Checksum(t, source, name), loadtest.Checksum(t, target, name), name)
	}
	for query, want := range map[string][]string{
		"SELECT CAST(day AS CHAR) FROM horrors.computed_day WHERE id < 3":   {"2026-12-17", "2026-12-17"},
		"SELECT CONVERT(label USING utf8mb4) FROM horrors.latin_expression": {"für offen", "für geprüft"},
	} {
		assert.Equal(t, want, loadtest.Words(t, target, query))
	}
	want, have := mysqldump(t, source), mysqldump(t, target)
	require.Len(t, have, len(want))
	for i := range want {
		require.Equal(t, want[i], have[i], "line %d of mysqldump", i)
	}
	horrorsSurviveInUse(t, target, store, codec, before, wanted)
}

// varying are what mysqldump writes that is the server's own.
var varying = regexp.MustCompile(`(?m)^-- (Host|Dump completed|Server version).*$`)

func mysqldump(t *testing.T, s *testenv.Server) []string {
	t.Helper()
	in, err := testenv.FindServer(t.Context(), nil)
	require.NoError(t, err)
	if in.Mysqldump == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	args := []string{"--no-defaults", "--socket=" + s.Socket, "--user=root", "--hex-blob", "--routines", "--events", "--triggers",
		"--set-gtid-purged=OFF",
		"--single-transaction", "--skip-dump-date", "--force", "--order-by-primary", "--databases"}
	cmd := osexec.CommandContext(ctx, in.Mysqldump, append(args, horrors.Databases...)...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil { // of the view that is broken, which is to be so in the copy too
		fmt.Fprintln(&out, err, errs.String())
	}
	lines := strings.Split(varying.ReplaceAllString(out.String(), ""), "\n")
	for i, line := range lines {
		if len(line) > 2000 { // a failed test must be readable
			sum := sha256.Sum256([]byte(line))
			lines[i] = line[:2000] + hex.EncodeToString(sum[:])
		}
	}
	return lines
}

// horrorsSurviveInUse restores the snapshot's databases over the server's own, and compares a new snapshot with it.
func horrorsSurviveInUse(t *testing.T, s *testenv.Server, store object.Store, codec *snapshot.Codec, want snapshot.Manifest,
	schema snapshot.Schema) {
	loadtest.Do(t, s, "SET GLOBAL super_read_only = OFF", "SET GLOBAL log_bin_trust_function_creators = ON", "DROP DATABASE horrors")
	defer loadtest.Do(t, s, "SET GLOBAL log_bin_trust_function_creators = DEFAULT")
	part := restore.Selection{Databases: []string{"horrors"}}
	live, _, err := replace.Open(t.Context(), mysql.Config{Addr: s.Addr(), Account: loadtest.Loader},
		replace.Options{Workers: 2}, part)
	require.NoError(t, err)
	result, err := loadtest.Chosen(t, store, codec).RestorePart(t.Context(), part, live, nil, restore.Options{Workers: 2})
	require.NoError(t, errors.Join(err, live.Close()), result.Report.Notes)
	after, got := loadtest.TakeSnapshot(t, s, objecttest.NewMemory(), codec)
	assert.Empty(t, restore.CompareSchemas(schema, got))
	require.Len(t, after.Tables, len(want.Tables))
	for i, table := range want.Tables {
		assert.Equal(t, table.Sum, after.Tables[i].Sum, table.TableID.String())
	}
}
