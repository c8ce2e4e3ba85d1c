package rewind

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// acknowledged is how many transactions of testdata have an acknowledgement: three more waited when the server was killed.
const acknowledged = 3

// killed is the data directory of a killed master, with what its chain has.
func killed(t *testing.T) (dir string, log *Log, chain gtidset.Set) {
	t.Helper()
	dir = t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	log, err := Open(dir, "binlog")
	require.NoError(t, err)
	require.EqualValues(t, acknowledged+3, log.Held.Count())
	return dir, log, gtidset.Span(log.UUID, 1, acknowledged)
}

func TestRewindRemovesExactlyTheTransactionsTheChainLacks(t *testing.T) {
	dir, log, chain := killed(t)
	end, err := log.End(log.Held.Minus(chain))
	require.NoError(t, err)
	require.NoError(t, end.Cut())
	after, err := Open(dir, "binlog")
	require.NoError(t, err)
	assert.Equal(t, chain.String(), after.Held.String())
}

func TestRewindNeverRemovesTransactionsTheChainHas(t *testing.T) {
	_, log, _ := killed(t)
	_, err := log.End(gtidset.Span(log.UUID, acknowledged+1, acknowledged+2))
	require.ErrorIs(t, err, ErrCannotRewind)
	assert.ErrorContains(t, err, "written after transactions that it lacks")
}

// TestRewindSavesTransactionsLocallyIfNoStoreAcceptsThem: it is cut off only when it lies beside the data directory.
func TestRewindSavesTransactionsLocallyIfNoStoreAcceptsThem(t *testing.T) {
	dir, _, chain := killed(t)
	const recipient = "age1cuyg74n03r6e044mgavn59vwzfpkqwt3s8sxldf0wa5lm7dp8dxsjch0lt"
	kept, where := objecttest.NewMemory(), ""
	err := Run(t.Context(), Options{DataDir: dir, LogBin: "binlog", Wait: time.Minute, KeptAt: "/kept",
		Keep: func(context.Context) (object.Store, error) { return kept, nil }},
		answers(func(ask api.RewindRequest) api.RewindReply {
			reply := api.RewindReply{Product: "shop", Server: "a", Cut: ask.Held.Minus(chain), Saved: ask.Kept}
			if len(ask.Log) > 0 {
				reply.Unsaved, reply.Recipients = "the store is away", []string{recipient}
			}
			where = ask.Kept
			return reply
		}), &bytes.Buffer{})
	require.NoError(t, err)
	assert.Contains(t, where, ":/kept/errant/shop/a/")
	entries, err := kept.List(t.Context(), "errant/shop/a/")
	require.NoError(t, err)
	assert.Len(t, entries, 3, "binary log, SQL and manifest")
	for _, part := range entries[:2] {
		assert.Regexp(t, `\.age$`, part.Key)
	}
	after, err := Open(dir, "binlog")
	require.NoError(t, err)
	assert.EqualValues(t, acknowledged, after.Held.Count())
}

// answers are the watchers of a test.
type answers func(api.RewindRequest) api.RewindReply

func (a answers) Rewind(_ context.Context, ask api.RewindRequest) (api.RewindReply, error) {
	return a(ask), nil
}

// TestRewindSavesTransactionsBeforeTruncatingBinlog: the log is whole until the watchers have said that its end is saved and noted.
func TestRewindSavesTransactionsBeforeTruncatingBinlog(t *testing.T) {
	for saved, left := range map[string]int64{"": acknowledged + 3, "errant/shop/a/1": acknowledged} {
		dir, log, chain := killed(t)
		before, err := os.ReadFile(log.Path)
		require.NoError(t, err)
		asked := 0
		err = Run(t.Context(), Options{DataDir: dir, LogBin: "binlog", Wait: time.Minute}, answers(func(ask api.RewindRequest) api.RewindReply {
			now, err := os.ReadFile(filepath.Join(dir, filepath.Base(log.Path)))
			require.NoError(t, err)
			assert.True(t, bytes.Equal(before, now), "the log was changed before question %d was answered", asked+1)
			asked++
			reply := api.RewindReply{Cut: ask.Held.Minus(chain), Why: "a holds 3 transactions that nobody acknowledged"}
			if !ask.Cut.Empty() {
				assert.NotEmpty(t, ask.Log)
				reply.Saved = saved
			}
			return reply
		}), &bytes.Buffer{})
		require.NoError(t, err)
		assert.Equal(t, 2, asked)
		after, err := Open(dir, "binlog")
		require.NoError(t, err)
		assert.Equal(t, left, after.Held.Count())
	}
}

func TestRewindRemovesNothingIfNonInnoDBTableExists(t *testing.T) {
	for sdi, why := range map[string]string{
		`{"dd_object": {"name": "m", "engine": "MyISAM"}}`:     `"shop.m" (MyISAM) is not InnoDB`,
		`{"dd_object": {"name": "slow_log", "engine": "CSV"}}`: "is not InnoDB",
		`{"dd_object": {"name": "m", "engine": "MEMORY"}}`:     "",
		`{"dd_obj`: "cannot tell",
	} {
		dir, log, chain := killed(t)
		require.NoError(t, os.Symlink(t.TempDir(), filepath.Join(dir, "shop")))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "shop", "m_400.sdi"), []byte(sdi), 0o600))
		if _, err := log.End(log.Held.Minus(chain)); why == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, why)
		}
	}
}

func TestRewindLeavesConcurrentlyModifiedBinlogUnchanged(t *testing.T) {
	dir, log, chain := killed(t)
	var said bytes.Buffer
	watchers := answers(func(ask api.RewindRequest) api.RewindReply {
		require.NoError(t, os.Chtimes(log.Path, time.Time{}, time.Now().Add(time.Hour)))
		return api.RewindReply{Cut: ask.Held.Minus(chain), Saved: "errant/shop/a/1"}
	})
	require.NoError(t, Run(t.Context(), Options{DataDir: dir, LogBin: "binlog", Wait: time.Minute}, watchers, &said))
	assert.Regexp(t, "^nothing was changed: .* was written to meanwhile", said.String())
}
