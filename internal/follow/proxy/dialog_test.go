package proxy

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// turn is what one side sends, and where the connection is after it.
type turn struct {
	server bool
	bytes  []byte
	then   sessionPhase
}

// packets numbers the messages from first on, and splits the long ones.
func packets(first byte, messages ...string) (b []byte) {
	for _, m := range messages {
		for more := true; more; first++ {
			n := min(len(m), maxPayloadBytes)
			b, m, more = append(b, newPacket(first, []byte(m[:n]))...), m[n:], n == maxPayloadBytes
		}
	}
	return b
}

func ask(command string) turn { return turn{false, packets(0, command), inCommand} }

func say(then sessionPhase, messages ...string) turn {
	return turn{true, packets(1, messages...), then}
}

func okWith(status byte) string { return "\x00\x00\x00" + string(status) + "\x00\x00\x00" }

func eofWith(status byte) string { return "\xfe\x00\x00" + string(status) + "\x00" }

func loginWith(can uint32) turn {
	return turn{false, packets(1, string(binary.LittleEndian.AppendUint32(nil, can|clientProtocol41))+strings.Repeat("\x00", 28)), inCommand}
}

var (
	greets   = turn{true, packets(0, "\x0a9.7.4\x00"), inCommand}
	loggedIn = []turn{greets, loginWith(0), say(inCommand, "\x01\x03"), say(betweenTransactions, okWith(2))}
	begun    = append(slices.Clone(loggedIn), ask("\x03BEGIN"), say(inTransaction, okWith(3)))
)

const column = "\x03def"

func TestProtocolTrackerDetectsTransactionEnd(t *testing.T) {
	opaqueBy := func(can uint32) []turn {
		return []turn{greets, {false, loginWith(can).bytes, unknown}, say(unknown, okWith(2))}
	}
	for name, c := range map[string]struct{ before, turns []turn }{
		"commit": {begun, []turn{ask("\x03COMMIT"), say(betweenTransactions, okWith(2))}},
		"large numbers before the flags": {loggedIn, []turn{ask("\x03x"),
			say(inTransaction, "\x00\xfd\x02\x02\x02\xfe\x02\x02\x02\x02\x02\x02\x02\x02\x01\x00\x00\x00")}},
		"rows that look like OK or a request for a file": {begun, []turn{ask("\x03x"),
			say(inCommand, "\x01", column, eofWith(3), okWith(2), "\xfb"), say(inTransaction, eofWith(3))}},
		"rows without EOF packets": {[]turn{greets, loginWith(clientDeprecateEOF), say(betweenTransactions, okWith(2))}, []turn{ask("\x03x"),
			say(inTransaction, "\x01", column, "\x011", "\xfe"+okWith(1)[1:]), ask("\x16x"),
			say(inCommand, "\x00\x01\x00\x00\x00\x01\x00\x01\x00\x00\x00\x00", column), say(inTransaction, column)}},
		"several results": {loggedIn, []turn{ask("\x03x"), say(inCommand, okWith(10)),
			say(inCommand, "\x01", column, eofWith(10), eofWith(10)), say(inTransaction, okWith(3))}},
		"a prepared statement": {begun, []turn{ask("\x16x"),
			say(inCommand, "\x00\x01\x00\x00\x00\x01\x00\x02\x00\x00\x00\x00", column, column, eofWith(3), column), say(inTransaction, eofWith(3)),
			{false, packets(0, "\x18data"), inTransaction}, ask("\x17x"), say(inTransaction, okWith(3)),
			{false, packets(0, "\x19x"), inTransaction},
			ask("\x16COMMIT"), say(inTransaction, "\x00\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")}},
		"a cursor": {loggedIn, []turn{ask("\x17one!"), say(inTransaction, "\x01", column, eofWith(66)), ask("\x1cone!"),
			say(betweenTransactions, "\x00\x00a", eofWith(130))}},
		"a file whose packets are numbered past 255": {loggedIn, []turn{ask("\x03x"), say(inCommand, "\xfbname"),
			{false, packets(255, "a", "\x01", ""), inCommand}, say(betweenTransactions, okWith(2))}},
		"an error within a transaction": {begun, []turn{ask("\x03x"), say(inTransaction, "\x01", column, eofWith(3), "\xff\x26\x04")}},
		"an error outside one": {loggedIn,
			[]turn{ask("\x03x"), say(unknown, "\xff\x26\x04"), ask("\x0e"), say(betweenTransactions, okWith(2))}},
		"a deadlock": {begun, []turn{ask("\x03x"), say(unknown, "\xff\xbd\x04")}},
		"commands that are sent ahead": {loggedIn, []turn{ask("\x03x"), ask("\x09"), ask("\x03y"), say(inCommand, okWith(2)),
			say(inCommand, "Uptime: 1"), say(inTransaction, okWith(3))}},
		"another user": {begun, []turn{ask("\x11x"), say(inCommand, "\xfeplugin"), {false, packets(2, "\x01"), inCommand},
			say(betweenTransactions, okWith(2))}},
		"a reset": {begun, []turn{ask("\x1f"), say(betweenTransactions, okWith(2))}},
		"messages of 16 MB": {loggedIn, []turn{ask("\x03" + strings.Repeat("x", maxPayloadBytes-1)),
			say(inCommand, "\x01", column, eofWith(2), "\xfe"+strings.Repeat("x", maxPayloadBytes-1)+eofWith(2)), say(inTransaction, eofWith(3))}},
		"TLS":                         {nil, opaqueBy(clientSSL)},
		"zlib":                        {nil, opaqueBy(clientCompress)},
		"zstd":                        {nil, opaqueBy(clientZstd)},
		"a command that is not known": {loggedIn, []turn{{false, packets(0, "\x20x"), unknown}, say(unknown, okWith(2))}},
		"an answer to nothing":        {loggedIn, []turn{say(unknown, okWith(2))}},
		"an OK that is too short":     {loggedIn, []turn{ask("\x03x"), say(unknown, "\x00\xfe")}},
		"a file behind further commands": {loggedIn, []turn{ask("\x03x"), ask("\x03y"), say(unknown, "\xfbname"),
			say(unknown, okWith(2))}},
	} {
		t.Run(name, func(t *testing.T) {
			for _, split := range []int{1, 3, 1 << 30} {
				var d protocolTracker
				for i, one := range slices.Concat(c.before, c.turns) {
					for part := range slices.Chunk(one.bytes, max(split, len(one.bytes)>>10)) {
						if one.server {
							require.True(t, d.position() == inCommand || one.then == unknown, "turn %d has not ended", i)
							d.fromServer(part)
						} else {
							d.fromClient(part)
						}
					}
					require.Equal(t, one.then, d.position(), "turn %d, in parts of %d bytes", i, split)
				}
			}
		})
	}
}

func FuzzDialogTakesAnyBytes(f *testing.F) {
	f.Add(packets(0, "\x16x"), packets(1, "\x00"))
	f.Add(packets(0, "\x03x", ""), packets(1, "\x01", "\xfe", "", "\xff"))
	f.Fuzz(func(t *testing.T, client, server []byte) {
		var d protocolTracker
		d.fromServer(greets.bytes)
		d.fromClient(loginWith(0).bytes)
		d.fromServer(packets(2, okWith(2)))
		d.fromClient(client)
		d.fromServer(server)
		assert.LessOrEqual(t, len(d.Awaited), maxPendingResponses)
	})
}
