package load

import (
	"bytes"
	"io"
	osexec "os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// nativeApp is an account as MySQL 8.0 shows it.
var nativeApp = snapshot.Account{User: "app", Host: "%", Create: "CREATE USER `app`@`%` IDENTIFIED WITH 'mysql_native_password' " +
	"AS '*7B9EBEED26AA52ED10C0F549FA863F13C39E0209' REQUIRE NONE ACCOUNT UNLOCK"}

// lacksNativePassword reports whether the server is a stock 8.4 or later.
func lacksNativePassword(t *testing.T, s *testenv.Server) bool {
	support, err := variables.NativeSupportOf(t.Context(), s.DB())
	require.NoError(t, err)
	return support != variables.NativeActive
}

// pipe gives a part of a script to the mysql client, and returns what that prints.
func pipe(t *testing.T, s *testenv.Server, write func(io.Writer) error) (string, error) {
	t.Helper()
	if s.Install().Mysql == "" {
		t.Skip("needs MySQL's client programs")
	}
	var script bytes.Buffer
	require.NoError(t, write(&script))
	client := osexec.CommandContext(t.Context(), s.Install().Mysql, "--no-defaults", "-uroot", "-S", s.Socket, "--comments")
	client.Stdin = &script
	out, err := client.CombinedOutput()
	return string(out), err
}

func TestRestoreWarnsOfNativePasswordBeforeLoading(t *testing.T) {
	_, target := loadtest.Servers(t)
	h := loadtest.NewHandmade(t, loadtest.SomeGTIDs)
	h.Schema.Accounts = []snapshot.Account{nativeApp}
	h.Seal(t)
	var told string
	report, err := h.Restore(t, newTarget(t, target, Options{Tell: func(n snapshot.Note) { told += n.Text + "\n" }}))
	require.NoError(t, err)
	assert.Equal(t, lacksNativePassword(t, target), strings.Contains(told, "mysql_native_password=ON"), told)
	loadtest.Do(t, target, "SET GLOBAL super_read_only = OFF")
	for _, n := range report.Notes {
		if n.SQL != "" {
			loadtest.Do(t, target, n.SQL)
		}
	}
	assert.Equal(t, []string{"N"}, loadtest.Words(t, target, "SELECT account_locked FROM mysql.user WHERE User = 'app'"))
}

func TestSQLExportReportsSameWarningsAsRestore(t *testing.T) {
	_, target := loadtest.Servers(t)
	loadtest.Do(t, target, "SET GLOBAL read_only = OFF")
	table := loadtest.Numbered("t")
	table.Histograms = []snapshot.Histogram{{Column: "id", Buckets: 4}}
	script := Script{Job: restore.Job{Version: "8.0.34", Schema: snapshot.Schema{Tables: []snapshot.Table{table},
		Databases: []snapshot.Database{{Name: "d", Create: "CREATE DATABASE `d`"}}, Accounts: []snapshot.Account{nativeApp},
		Objects: []snapshot.Object{{Kind: "event", Database: "d", Name: "nightly", Asleep: true, AtMaster: snapshot.EventUnknown,
			Create: target.Install().Words("CREATE DEFINER=`root`@`localhost` EVENT `nightly` ON SCHEDULE EVERY 1 DAY " +
				"STARTS '2037-01-01 00:00:00' ON COMPLETION NOT PRESERVE DISABLE ON REPLICA DO DO 1")}}}}}
	notes := script.Notes()
	require.Len(t, notes, 3)
	for i, text := range []string{"mysql_native_password=ON", "event d.nightly stays disabled", "histogram of d.t.id"} {
		assert.Contains(t, notes[i].Text, text)
	}

	refused := func(s Script, why string) {
		out, err := pipe(t, target, s.WriteBegin)
		require.Error(t, err)
		assert.Contains(t, out, why)
		assert.Empty(t, loadtest.Words(t, target, databasesSQL), "nothing was created")
	}
	unfit := script
	unfit.Job.Schema.Tables = []snapshot.Table{{Database: "d", Name: "far", Engine: "FEDERATED"}}
	refused(unfit, "enable the engine FEDERATED")
	unfit.Job.Schema.Tables = []snapshot.Table{{Database: "d", Name: "secret", Create: "CREATE TABLE `secret` (a int)" + encrypted}}
	refused(unfit, "set up a keyring")
	lacks := lacksNativePassword(t, target)
	if unfit = script; lacks {
		unfit.NativeAccounts = []string{"app@%"}
		refused(unfit, "mysql_native_password=ON")
	}

	out, err := pipe(t, target, script.WriteBegin)
	require.NoError(t, err, out)
	assert.Equal(t, lacks, strings.Contains(out, "mysql_native_password=ON"), out)
	out, err = pipe(t, target, func(w io.Writer) error {
		return script.WriteSnapshot(w, func(snapshot.TableID) restore.TableRows { return noRows })
	})
	require.NoError(t, err, out)
	assert.Equal(t, lacks, strings.Contains(out, "account app@% is locked"), out)
	assert.Contains(t, out, "account loader@% is not of the snapshot")
	out, err = pipe(t, target, script.WriteEnd)
	require.NoError(t, err, out)
	_, wake, found := strings.Cut(out, "If it must run: ")
	require.True(t, found, out)
	loadtest.Do(t, target, strings.Split(wake, "\n")[0], notes[2].SQL)
	assert.Equal(t, []string{"ENABLED"}, loadtest.Words(t, target, "SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_SCHEMA = 'd'"))
}

func TestSQLExportAddsMissingTimeZoneOnce(t *testing.T) {
	_, target := loadtest.Servers(t)
	defer undone(t, target)
	loadtest.Do(t, target, "SET GLOBAL read_only = OFF")
	script := Script{Job: restore.Job{Schema: snapshot.Schema{Settings: map[string]string{"time_zone": "Asia/Tokyo"}}}}
	snapshotPart := func(w io.Writer) error { return script.WriteSnapshot(w, nil) }
	for _, part := range []func(io.Writer) error{script.WriteBegin, snapshotPart, snapshotPart, script.WriteEnd} {
		out, err := pipe(t, target, part)
		require.NoError(t, err, out)
	}
	assert.Equal(t, []string{"1"}, loadtest.Words(t, target, "SELECT COUNT(*) FROM mysql.time_zone"))
	assert.Equal(t, []string{"2026-07-01 21:00:00"},
		loadtest.Words(t, target, "SELECT CONCAT(CONVERT_TZ('2026-07-01 12:00:00', '+00:00', 'Asia/Tokyo'))"))
}

var noRows = restore.TableRows{Base: func(func(row []byte) error) error { return nil }}
