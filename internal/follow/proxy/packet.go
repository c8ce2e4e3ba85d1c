package proxy

import "encoding/binary"

// The constants and formats in this file are from "Client/Server Protocol" in MySQL's source documentation.
const (
	// headerBytes is the size of a MySQL packet header: three bytes of payload length and a sequence number.
	headerBytes = 4
	// maxPayloadBytes is the payload length that means that the message continues in the next packet.
	maxPayloadBytes = 1<<24 - 1
	// maxInspectedBytes is how much of a message the proxy inspects: enough for a query's first words after a comment.
	maxInspectedBytes = 256
)

// The first bytes of a server's messages.
const (
	okPacket       = 0x00
	moreAuthPacket = 0x01
	filePacket     = 0xfb // asks for the file of LOAD DATA LOCAL
	eofPacket      = 0xfe
	errorPacket    = 0xff
)

// The capability flags that change what the proxy can see.
const (
	clientCompress         = 1 << 5
	clientProtocol41       = 1 << 9
	clientSSL              = 1 << 11
	clientDeprecateEOF     = 1 << 24
	clientOptionalMetadata = 1 << 25
	clientZstd             = 1 << 26
)

// The status flags of OK and EOF packets.
const (
	statusInTransaction = 1 << 0
	statusMoreResults   = 1 << 3
	statusCursorExists  = 1 << 6
	statusLastRowSent   = 1 << 7
)

// errorServerShutdown is ER_SERVER_SHUTDOWN.
const errorServerShutdown = 1053

// message is the start of one MySQL protocol message, which may span several packets.
type message struct {
	number byte   // the sequence number of its first packet
	long   bool   // true if the message spans several packets
	start  []byte // maxInspectedBytes at most, valid until the next message
}

// framer splits one direction of a connection into MySQL messages, however the bytes arrive.
type framer struct {
	Head   [headerBytes]byte
	InHead int    // how many bytes of the packet header have arrived
	Left   int    // how many bytes of the payload have yet to arrive
	Number byte   // the sequence number of the message's first packet
	Long   bool   // true if the message spans several packets
	Start  []byte // the message's first bytes, at most maxInspectedBytes
}

// next consumes b up to the end of a message. whole is false if b ended before that.
func (f *framer) next(b []byte) (m message, rest []byte, whole bool) {
	for len(b) > 0 {
		if f.InHead < headerBytes {
			n := copy(f.Head[f.InHead:], b)
			if f.InHead, b = f.InHead+n, b[n:]; f.InHead < headerBytes {
				break
			}
			if f.Left = payloadLength(f.Head[:]); !f.Long {
				f.Number = f.Head[headerBytes-1]
			}
		}
		n := min(f.Left, len(b))
		f.Start = append(f.Start, b[:min(n, maxInspectedBytes-len(f.Start))]...)
		if f.Left, b = f.Left-n, b[n:]; f.Left > 0 {
			break
		}
		f.InHead = 0
		if payloadLength(f.Head[:]) == maxPayloadBytes {
			f.Long = true
			continue
		}
		m = message{number: f.Number, long: f.Long, start: f.Start}
		f.Long, f.Start = false, f.Start[:0]
		return m, b, true
	}
	return message{}, nil, false
}

// atBoundary reports whether the stream is between two messages.
func (f *framer) atBoundary() bool { return f.InHead == 0 && !f.Long }

// payloadLength returns the payload length in head, the header of a MySQL packet.
func payloadLength(head []byte) int { return int(head[0]) | int(head[1])<<8 | int(head[2])<<16 }

// newPacket returns a MySQL packet with this sequence number and payload. The payload must be shorter than maxPayloadBytes.
func newPacket(number byte, payload []byte) []byte {
	return append([]byte{byte(len(payload)), byte(len(payload) >> 8), byte(len(payload) >> 16), number}, payload...)
}

// newErrorPacket returns a MySQL error packet with ER_SERVER_SHUTDOWN. With sequence number 0 the packet replaces the greeting, and has no
// SQL state.
func newErrorPacket(number byte, text string) []byte {
	const most = 512 // what clients keep of a message
	payload := binary.LittleEndian.AppendUint16([]byte{errorPacket}, errorServerShutdown)
	if number > 0 {
		payload = append(payload, "#08S01"...) // the connection has failed
	}
	return newPacket(number, append(payload, text[:min(len(text), most)]...))
}

// newInterruptedPacket returns the error packet of a killed statement, ER_QUERY_INTERRUPTED. Frameworks would retry after the error of
// newErrorPacket.
func newInterruptedPacket(text string) []byte {
	return newPacket(1, append(binary.LittleEndian.AppendUint16([]byte{errorPacket}, errorInterrupted), "#70100"+text...))
}

// statusOfOK returns the status flags of an OK packet, which follow two length-encoded integers.
func statusOfOK(start []byte) (status uint16, ok bool) {
	at := 1
	for range 2 {
		if at >= len(start) {
			return 0, false
		}
		switch start[at] {
		case 0xfc:
			at += 3
		case 0xfd:
			at += 4
		case 0xfe:
			at += 9
		default:
			at++
		}
	}
	return uint16At(start, at)
}

// uint16At reads a little-endian uint16 at an offset. ok is false if b is too short.
func uint16At(b []byte, at int) (value uint16, ok bool) {
	if at+2 > len(b) {
		return 0, false
	}
	return binary.LittleEndian.Uint16(b[at:]), true
}
