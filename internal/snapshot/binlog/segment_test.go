package binlog

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// FuzzSegment reads any bytes as a stored segment, as its decompressed content, and as its events.
func FuzzSegment(f *testing.F) {
	codec, err := snapshot.NewCodec()
	require.NoError(f, err)
	gtid, err := gtidset.Parse("3e11fa47-71ca-11e1-9e33-c80aa9429562:7")
	require.NoError(f, err)
	events := snapshot.AppendRow(nil, []byte("format"))
	events = snapshot.AppendRow(events, encodeEvent(nil, Event{Begins: true, GTID: gtid, Committed: time.Unix(1, 0), Raw: []byte("first")}))
	events = snapshot.AppendRow(events, encodeEvent(nil, Event{Ends: true, Raw: []byte("last")}))
	stored, err := encodeSegment(codec, Segment{Product: "shop", GTIDs: gtid, Events: events})
	require.NoError(f, err)
	content, err := codec.Open(stored)
	require.NoError(f, err)
	for _, seed := range [][]byte{stored, stored[:len(stored)/2], content, events, []byte(clearHeaderMagic + "{}}\n")} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		sealed, err := codec.Seal(nil, body)
		require.NoError(t, err)
		for _, stored := range [][]byte{body, sealed} {
			_, _ = decodeSegment(codec, stored, false)
			if s, err := decodeSegment(codec, stored, true); err == nil && s.Format <= segmentFormat {
				require.Equal(t, s.SHA256, sha256Hex(s.Events))
			}
		}
		_ = Segment{Events: body}.Each(func(Event) error { return nil })
	})
}
