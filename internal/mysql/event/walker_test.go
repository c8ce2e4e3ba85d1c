package event

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func eventOf(kind replication.EventType, body ...[]byte) []byte {
	raw := append(make([]byte, replication.EventHeaderSize), slices.Concat(body...)...)
	raw[typeAt] = byte(kind)
	binary.LittleEndian.PutUint32(raw[sizeAt:], uint32(len(raw)))
	return raw
}

func withChecksum(raw []byte) []byte {
	raw = eventOf(Type(raw), raw[replication.EventHeaderSize:], make([]byte, 4))
	SetChecksum(raw)
	return raw
}

func formatEvent() []byte {
	version := append([]byte("8.4.2"), make([]byte, 45)...)
	return withChecksum(eventOf(replication.FORMAT_DESCRIPTION_EVENT, []byte{4, 0}, version, []byte{0, 0, 0, 0, replication.EventHeaderSize},
		bytes.Repeat([]byte{10}, 41), []byte{byte(replication.BINLOG_CHECKSUM_ALG_CRC32)}))
}

// tableMapEvent describes shop.t (id INT, e ENUM('a')). members is how many the ENUM claims to have.
func tableMapEvent(members ...byte) []byte {
	return eventOf(replication.TABLE_MAP_EVENT, []byte("\x01\x00\x00\x00\x00\x00\x01\x00\x04shop\x00\x01t\x00\x02\x03\xfe\x02\xf7\x01\x00"),
		[]byte("\x04\x05\x02id\x01e\x06"), []byte{byte(len(members) + 2)}, members, []byte("\x01a"))
}

func insertEvent(rows int) []byte {
	return NewRowsEvent(replication.WRITE_ROWS_EVENTv2, tableMapEvent(1), 2, nil, bytes.Repeat([]byte{0, 7, 0, 0, 0, 1}, rows))
}

func payloadEvent(t testing.TB, times int, events ...[]byte) []byte {
	var packed bytes.Buffer
	packer, err := zstd.NewWriter(&packed)
	require.NoError(t, err)
	for range times {
		_, err = packer.Write(slices.Concat(events...))
		require.NoError(t, err)
	}
	require.NoError(t, packer.Close())
	return withChecksum(eventOf(replication.TRANSACTION_PAYLOAD_EVENT, encodePayloadField(fieldCompression, byZstd), []byte{fieldsEnd},
		packed.Bytes()))
}

func gtidEvent(number byte) []byte {
	return withChecksum(eventOf(replication.GTID_EVENT, make([]byte, 1+15), []byte{1, number, 0, 0, 0, 0, 0, 0, 0}))
}

func TestSelectionYieldsTheSameRowsWithAndWithoutCompression(t *testing.T) {
	events := [][]byte{NewQueryEvent(eventOf(replication.QUERY_EVENT), "BEGIN"), tableMapEvent(1), insertEvent(2),
		eventOf(replication.XID_EVENT)}
	var plain [][]byte
	for _, raw := range events {
		plain = append(plain, withChecksum(raw))
	}
	s := Selection{Wanted: gtidset.Must("00000000-0000-0000-0000-000000000001:1:3")}
	var rows []string
	for _, raw := range slices.Concat([][]byte{formatEvent(), gtidEvent(1)}, plain, [][]byte{gtidEvent(2)}, plain,
		[][]byte{gtidEvent(3), payloadEvent(t, 1, events...)}) {
		assert.True(t, s.More())
		_, err := s.Next(raw, func(e Event) (err error) {
			if parsed, is := e.Parsed.(*replication.RowsEvent); is {
				err = e.DecodeRows()
				rows = append(rows, fmt.Sprint(s.Current.GTID.String()[36:], parsed.Table.ColumnNameString(), parsed.Rows))
			}
			return err
		})
		require.NoError(t, err)
	}
	assert.False(t, s.More())
	assert.Equal(t, []string{":1[id e] [[7 1] [7 1]]", ":3[id e] [[7 1] [7 1]]"}, rows)
}

func TestCompressedTransactionIsNotHeldWhole(t *testing.T) {
	const events, rows = 200, 100_000
	payload := payloadEvent(t, events, tableMapEvent(1), insertEvent(rows))
	var w Walker
	var before, after runtime.MemStats
	images := 0
	runtime.ReadMemStats(&before)
	require.NoError(t, w.Walk(formatEvent(), nil))
	require.NoError(t, w.Walk(payload, func(e Event) error { images += len(e.Images); return nil }))
	runtime.ReadMemStats(&after)
	assert.Equal(t, events*rows*6, images)
	assert.Less(t, int(after.TotalAlloc-before.TotalAlloc), images/3)
}

func TestDamagedEventsAreErrorsThatQuoteNoRows(t *testing.T) {
	noColumns := insertEvent(1)
	noColumns[len(noColumns)-7] = 0xfc
	for name, events := range map[string][][]byte{
		"an ENUM of 2^40 members": {tableMapEvent(0xfe, 0, 0, 0, 0, 0, 1, 0, 0)},
		"rows without a map":      {insertEvent(1)},
		"rows without columns":    {tableMapEvent(1), noColumns},
		"half a row":              {tableMapEvent(1), NewRowsEvent(replication.WRITE_ROWS_EVENTv2, tableMapEvent(1), 2, nil, []byte("\x00sec"))},
		"a short query":           {eventOf(replication.QUERY_EVENT, []byte("sec"))},
	} {
		var w Walker
		require.NoError(t, w.Walk(formatEvent(), nil))
		err := w.Walk(payloadEvent(t, 1, events...), decodeAnyRows)
		require.Error(t, err, name)
		assert.NotContains(t, err.Error(), "sec", name)
	}
}

func decodeAnyRows(e Event) error {
	if _, is := e.Parsed.(*replication.RowsEvent); is {
		return e.DecodeRows()
	}
	return nil
}

// FuzzWalker gives each event its true size, or nearly all inputs would fail at that.
func FuzzWalker(f *testing.F) {
	f.Add(formatEvent(), withChecksum(tableMapEvent(1)), withChecksum(insertEvent(2)))
	f.Add(formatEvent(), gtidEvent(1), payloadEvent(f, 1, tableMapEvent(1), insertEvent(2)))
	f.Add(formatEvent(), gtidEvent(1), withChecksum(NewQueryEvent(eventOf(replication.QUERY_EVENT), "DROP TABLE t")))
	f.Add(formatEvent(), eventOf(replication.GTID_TAGGED_LOG_EVENT, []byte("\x02\x78\x00\x00\x02\x02\x25\x02")), []byte{})
	f.Fuzz(func(t *testing.T, format, first, second []byte) {
		var w Walker
		var boundaries BoundaryTracker
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, raw := range [][]byte{format, first, second} {
			if len(raw) >= replication.EventHeaderSize {
				raw = eventOf(Type(raw), raw[replication.EventHeaderSize:])
			}
			_ = w.Walk(raw, decodeAnyRows)
			_, _ = boundaries.Next(raw)
		}
		runtime.ReadMemStats(&after)
		assert.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(5*maxWindow))
	})
}
