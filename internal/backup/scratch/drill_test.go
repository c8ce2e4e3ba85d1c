package scratch

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/horrors"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// rehearsed is a snapshot of a chain's dump slave in a store, and what drills it.
type rehearsed struct {
	t      *testing.T
	store  *objecttest.Memory
	codec  *snapshot.Codec
	m      snapshot.Manifest
	dir    string
	path   string
	from   string
	damage func(target restore.Target) restore.Target // between restore and reading back
}

// drill carries a drill out. Nothing of it is left, whatever came of it.
func (r *rehearsed) drill() snapshot.DrillReport {
	r.t.Helper()
	report, err := restore.Drill(r.t.Context(), restore.DrillRequest{
		Store: r.store, Codec: r.codec, Manifest: r.m, Workers: 2,
		Scratch: Scratch{
			Dir: r.dir, Mysqld: r.path, Memory: 128 << 20, From: r.from,
			Replication: mysql.Replication{Account: mysql.Account{User: testenv.Accounts.Replication.User,
				Password: testenv.Accounts.Replication.Password}},
			Target: func(cfg mysql.Config) (restore.Target, error) {
				identity, _ := filepath.Glob(r.dir + "/*/server/data/auto.cnf")
				require.Len(r.t, identity, 1)
				uuid, _ := os.ReadFile(identity[0]) // mysqld replaces a file that it does not accept
				assert.Contains(r.t, string(uuid), mysql.DrillUUIDPrefix)
				target, err := load.New(cfg, load.Options{Workers: 2})
				if err == nil && r.damage != nil {
					return r.damage(target), nil
				}
				return target, err
			},
			Source: func(cfg mysql.Config) (snapshot.Source, error) { return dump.New(cfg), nil },
		},
	})
	require.NoError(r.t, err)
	held, err := os.ReadDir(r.dir)
	require.NoError(r.t, err)
	assert.Empty(r.t, held)
	kept, err := r.store.Get(r.t.Context(), snapshot.DrillKey(r.m.Product, r.m.ID))
	require.NoError(r.t, err)
	var read snapshot.DrillReport
	require.NoError(r.t, json.Unmarshal(kept.Body, &read))
	assert.Equal(r.t, report.Failed, read.Failed)
	return report
}

// rewrite changes bytes of an object of the store.
func (r *rehearsed) rewrite(key string, change func([]byte) []byte) (undo func()) {
	r.t.Helper()
	was, err := r.store.Get(r.t.Context(), key)
	require.NoError(r.t, err)
	if changed := change(append([]byte{}, was.Body...)); changed == nil {
		require.NoError(r.t, r.store.Delete(r.t.Context(), key))
	} else {
		_, err = r.store.Put(r.t.Context(), key, changed, object.Always)
		require.NoError(r.t, err)
	}
	return func() {
		_, err := r.store.Put(r.t.Context(), key, was.Body, object.Always)
		require.NoError(r.t, err)
	}
}

// TestRestoreDrillsDetectDamage rehearses a copy of the horrors that is good, and then with each
// thing that may go wrong with it.
func TestRestoreDrillsDetectDamage(t *testing.T) {
	path := mysqld(t)
	ctx := t.Context()
	chain := mysqltest.NewChain(t, testenv.Options{Relaxed: true, Bare: true, Config: horrors.Config,
		Servers: []testenv.ServerSpec{{Name: "master", Seat: testenv.Master}}})
	master := chain.Servers[0]
	do := func(statement string) { require.NoError(t, master.Exec(ctx, statement), statement) }
	do("SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF")
	do("CREATE USER copier IDENTIFIED BY 'copier'")
	do("GRANT ALL ON *.* TO copier")
	require.NoError(t, horrors.Load(ctx, master))

	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	r := &rehearsed{t: t, store: objecttest.NewMemory(), codec: codec, dir: t.TempDir(), path: path, from: master.Addr()}
	source := dump.New(mysql.Config{Addr: master.Addr(), Account: mysql.Account{User: "copier", Password: "copier"}})
	r.m, err = take.Logical(ctx, take.Request{Source: source, Store: r.store, Codec: codec, Product: "shop", Epoch: 1,
		Server: "master", Workers: 2})
	require.NoError(t, err)

	t.Run("a good copy passes", func(t *testing.T) {
		report := r.drill()
		require.Empty(t, report.Failed)
		assert.True(t, report.Passed)
		assert.Equal(t, r.m.Totals.Rows, report.Rows)
		assert.Equal(t, r.m.Totals.Bytes, report.Bytes)
		assert.NotEmpty(t, report.Joined)
		assert.Positive(t, report.RTOSeconds)
		assert.Positive(t, report.BytesPerSecond)
		assert.Positive(t, report.RPOSeconds)
	})

	catalog, err := snapshot.LoadCatalog(ctx, r.store, r.codec, r.m)
	require.NoError(t, err)
	var chunk snapshot.Chunk
	for _, table := range catalog.Tables {
		if table.Name == "large" {
			chunk = table.Chunks[0]
		}
	}
	require.NotEmpty(t, chunk.Key)
	t.Run("a flipped bit", func(t *testing.T) {
		defer r.rewrite(chunk.Key, func(body []byte) []byte { body[chunk.Offset+chunk.Bytes/2] ^= 4; return body })()
		report := r.drill()
		require.Len(t, report.Failed, 1)
		assert.Contains(t, report.Failed[0], chunk.Key)
		assert.Contains(t, report.Failed[0], "horrors.large")
		assert.False(t, report.Passed)
	})
	t.Run("what the server has is not what it was given", func(t *testing.T) {
		defer func() { r.damage = nil }()
		r.damage = func(target restore.Target) restore.Target { return meddler{target} }
		report := r.drill()
		all := strings.Join(report.Failed, "\n")
		for kind, found := range map[string]string{
			"a value":               "table horrors.decimals has 5 rows",
			"where it is":           "of key id",
			"a row":                 "table horrors.no_key has 4 rows",
			"a stored column":       "table horrors.computed_day: its stored column day has values",
			"a column's default":    "table horrors.invisible differs",
			"a table":               "table horrors_latin.plain is missing",
			"a view's definition":   "view horrors.z_base differs",
			"a procedure's text":    "procedure horrors.raw_bytes differs",
			"a trigger":             "trigger horrors.after_delete is missing",
			"a disabled event":      "event horrors.off differs",
			"an account's right":    "account fred@% differs",
			"a locked account":      "account o'dd `user` ü@10.0.0.0/255.0.0.0 differs",
			"an account":            "account no_password@% is missing",
			"executed transactions": "the executed transactions are",
		} {
			assert.Contains(t, all, found, kind)
		}
		assert.Len(t, report.Failed, 13, all)
	})
}

// meddler changes something of everything before the server is closed, and has the target
// believe that it is to be so: only the drill can find it.
type meddler struct{ restore.Target }

func isGone(t snapshot.Table) bool { return t.Database == "horrors_latin" && t.Name == "plain" }

func meddled(t snapshot.Table) snapshot.Table {
	if t.Name == "invisible" {
		t.Create = strings.Replace(t.Create, "DEFAULT '7'", "DEFAULT '8'", 1)
	}
	return t
}

func (m meddler) Create(ctx context.Context, t snapshot.Table, bytes int64) error {
	if isGone(t) {
		return nil
	}
	return m.Target.Create(ctx, meddled(t), bytes)
}

func (m meddler) Index(ctx context.Context, t snapshot.Table) error {
	if isGone(t) {
		return nil
	}
	return m.Target.Index(ctx, meddled(t))
}

func (m meddler) Load(ctx context.Context, t snapshot.Table, piece string, rows restore.Rows) error {
	if isGone(t) {
		return nil
	}
	inner, first := rows, true
	switch t.Name {
	case "decimals": // a digit
		rows = func(yield func(row []byte) error) error {
			return inner(func(row []byte) error { return yield(bytes.Replace(row, []byte("9"), []byte("8"), 1)) })
		}
	case "no_key": // a row less
		rows = func(yield func(row []byte) error) error {
			return inner(func(row []byte) error {
				if first {
					first = false
					return nil
				}
				return yield(row)
			})
		}
	}
	return m.Target.Load(ctx, t, piece, rows)
}

func (m meddler) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	job.GTIDs = job.GTIDs.Union(gtidset.Must("99999999-9999-9999-9999-999999999999:1"))
	s := &job.Schema
	s.Settings = maps.Clone(s.Settings)
	s.Settings["time_zone"] = "+09:00"
	s.Tables = slices.DeleteFunc(slices.Clone(s.Tables), isGone)
	for i, t := range s.Tables {
		s.Tables[i] = meddled(t)
	}
	s.Objects = slices.DeleteFunc(slices.Clone(s.Objects), func(o snapshot.Object) bool { return o.Name == "after_delete" })
	for i, o := range s.Objects {
		for name, change := range map[string][2]string{"z_base": {"DEFINER VIEW", "INVOKER VIEW"}, "raw_bytes": {"nul", "NUL"},
			"off": {" DISABLE ", " ENABLE "}} {
			if o.Name == name {
				s.Objects[i].Create = strings.Replace(o.Create, change[0], change[1], 1)
			}
		}
	}
	s.Accounts = slices.DeleteFunc(slices.Clone(s.Accounts), func(a snapshot.Account) bool { return a.User == "no_password" })
	for i, a := range s.Accounts {
		if a.User == "fred" {
			s.Accounts[i].Grants = append([]string{"GRANT SELECT ON `horrors`.`decimals` TO `fred`@`%`"}, a.Grants...)
		}
		if strings.HasPrefix(a.User, "o'dd `user`") {
			s.Accounts[i].Create = strings.Replace(a.Create, "ACCOUNT LOCK", "ACCOUNT UNLOCK", 1)
		}
	}
	return m.Target.Begin(ctx, job)
}
