// Package event reads the events of a binary log: their type, their statement, and where transactions begin and end. The package must not
// open a connection.
package event

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/go-mysql-org/go-mysql/replication"
)

// The byte offsets of the fields in an event's header (MySQL source documentation, "Binlog Event Header").
const (
	typeAt     = 4
	serverAt   = 5
	sizeAt     = 9
	PositionAt = 13
	FlagsAt    = 17
)

// Type returns the type of a raw event, or UNKNOWN_EVENT if raw is shorter than a header.
func Type(raw []byte) replication.EventType {
	if len(raw) < replication.EventHeaderSize {
		return replication.UNKNOWN_EVENT
	}
	return replication.EventType(raw[typeAt])
}

// Size returns the event's size in bytes, including header and checksum.
func Size(header []byte) int64 { return int64(binary.LittleEndian.Uint32(header[sizeAt:])) }

// HasChecksum reports whether an event ends with its CRC-32, as it does unless binlog_checksum is NONE.
func HasChecksum(raw []byte) bool {
	end := len(raw) - crc32.Size
	return end >= replication.EventHeaderSize && crc32.ChecksumIEEE(raw[:end]) == binary.LittleEndian.Uint32(raw[end:])
}

// AnnouncesChecksums reports whether the events after a format description have checksums. It ends with the algorithm and its own.
func AnnouncesChecksums(format []byte) bool {
	return replication.BinlogChecksum(format[len(format)-crc32.Size-1]) == replication.BINLOG_CHECKSUM_ALG_CRC32
}

// SetChecksum writes the CRC-32 of a changed event over its last bytes.
func SetChecksum(raw []byte) {
	end := len(raw) - crc32.Size
	binary.LittleEndian.PutUint32(raw[end:], crc32.ChecksumIEEE(raw[:end]))
}

// ArtificialRotate builds the rotate event that a source sends before each log file to announce its name. The header has no time and
// no position (MySQL source documentation, "Rotate_event").
func ArtificialRotate(serverID uint32, file string, checksum bool) []byte {
	raw := binary.LittleEndian.AppendUint64(make([]byte, replication.EventHeaderSize), uint64(len(replication.BinLogFileHeader)))
	if raw = append(raw, file...); checksum {
		raw = append(raw, make([]byte, crc32.Size)...)
	}
	raw[typeAt] = byte(replication.ROTATE_EVENT)
	binary.LittleEndian.PutUint32(raw[serverAt:], serverID)
	binary.LittleEndian.PutUint32(raw[sizeAt:], uint32(len(raw)))
	binary.LittleEndian.PutUint16(raw[FlagsAt:], replication.LOG_EVENT_ARTIFICIAL_F)
	if checksum {
		SetChecksum(raw)
	}
	return raw
}

// EncryptedMagic is the first four bytes of an encrypted binary log file.
var EncryptedMagic = []byte{0xfd, 'b', 'i', 'n'}
