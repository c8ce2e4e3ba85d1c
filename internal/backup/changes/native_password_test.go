package changes

import (
	"bytes"
	"context"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// nativeLog is the log of a server whose default plugin is mysql_native_password, which MySQL 9 cannot be.
type nativeLog struct{ binlog.Log }

func (l nativeLog) Follow(ctx context.Context, without gtidset.Set, yield func(binlog.Event) error, idle func() error) error {
	return l.Log.Follow(ctx, without, func(e binlog.Event) error {
		if raw := bytes.Replace(e.Raw, []byte("caching_sha2_password"), []byte(variables.NativePassword), 1); !bytes.Equal(raw, e.Raw) {
			body := raw[:len(raw)-crc32.Size] // both names are equally long
			e.Raw = binary.LittleEndian.AppendUint32(body, crc32.ChecksumIEEE(body))
		}
		return yield(e)
	}, idle)
}

func TestReplayIsRefusedEarlyIfServerLacksNativePasswordPlugin(t *testing.T) {
	a := mysqld(t, "a")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store, base := objecttest.NewMemory(), executed(t, a)
	exec(t, a, "CREATE USER older IDENTIFIED BY 'p'", "DROP USER older")
	shipLog(t, nativeLog{NewReader(configOf(a))}, executed(t, a), store, codec, base, 20_000)
	history, err := binlog.FindHistory(t.Context(), binlog.HistoryRequest{From: base, ToGTIDs: executed(t, a),
		Repository: &snapshot.Repository{Product: "shop", Codec: codec, Stores: []snapshot.NamedStore{{Store: store}}}})
	require.NoError(t, err)
	replay := binlog.Replay{From: base, History: history, Settings: map[string]string{"version": "8.0.34"}}

	support, err := variables.NativeSupportOf(t.Context(), a.DB())
	require.NoError(t, err)
	if err := NewPlayer(configOf(a)).CheckReplay(t.Context(), replay); support == variables.NativeActive {
		assert.NoError(t, err)
	} else {
		assert.ErrorContains(t, err, "passwords of older@% with")
		assert.ErrorContains(t, err, "mysql_native_password=ON")
	}
	history.Omit.Accounts = true
	assert.NoError(t, NewPlayer(configOf(a)).CheckReplay(t.Context(), replay))
}
