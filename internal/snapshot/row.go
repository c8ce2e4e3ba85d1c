package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// A canonical row is what a server sends for it in the binary protocol (MySQL
// source documentation, "Binary Protocol Resultset Row"), without the leading
// zero byte: a bitmap of NULLs that begins at its third bit, then the values that
// are not NULL. Numbers and dates are exact that way, and the server formats
// nothing. Strings are in their column's own character set. It depends on nothing
// but the values and the columns' types.

// Wire is a column's type in MySQL's binary protocol ("enum_field_types").
type Wire byte

// The column types that the binary protocol does not send as length-encoded strings.
const (
	WireTiny      Wire = 1
	WireShort     Wire = 2
	WireLong      Wire = 3
	WireFloat     Wire = 4
	WireDouble    Wire = 5
	WireTimestamp Wire = 7
	WireLongLong  Wire = 8
	WireInt24     Wire = 9
	WireDate      Wire = 10
	WireTime      Wire = 11
	WireDatetime  Wire = 12
	WireYear      Wire = 13
)

// width returns the fixed size of a value in bytes, or -1 if a length byte precedes it, or -2 for a length-encoded string.
func (w Wire) width() int {
	switch w {
	case WireTiny:
		return 1
	case WireShort, WireYear:
		return 2
	case WireLong, WireInt24, WireFloat:
		return 4
	case WireLongLong, WireDouble:
		return 8
	case WireTimestamp, WireDate, WireTime, WireDatetime:
		return -1
	}
	return -2
}

// Integer says whether the type is a whole number of fixed width.
func (w Wire) Integer() bool {
	switch w {
	case WireTiny, WireShort, WireLong, WireInt24, WireLongLong, WireYear:
		return true
	}
	return false
}

// IsString says whether values are sent as strings: a length and bytes.
func (w Wire) IsString() bool { return w.width() == -2 }

var errMalformedRow = errors.New("row does not fit its table's columns")

// SplitRow splits a row in MySQL's binary protocol, with the column types wires, into its values: fixed-width ones in little endian, dates,
// times and strings without their length, and nil for NULL. The values share the row's memory. The result reuses fields.
func SplitRow(row []byte, wires []Wire, fields [][]byte) ([][]byte, error) {
	nulls := (len(wires) + 9) / 8
	if len(row) < nulls {
		return nil, fmt.Errorf("%w: %d bytes, %d columns", errMalformedRow, len(row), len(wires))
	}
	bitmap, rest := row[:nulls], row[nulls:]
	fields = fields[:0]
	for i, wire := range wires {
		if bitmap[(i+2)/8]&(1<<((i+2)%8)) != 0 {
			fields = append(fields, nil)
			continue
		}
		size := wire.width()
		switch {
		case size == -1 && len(rest) > 0:
			size, rest = int(rest[0]), rest[1:]
		case size == -2:
			length, used := ReadLengthEncoded(rest)
			if used == 0 || length > uint64(len(rest)-used) {
				return nil, fmt.Errorf("%w: column %d of %d is cut off", errMalformedRow, i+1, len(wires))
			}
			size, rest = int(length), rest[used:]
		}
		if size < 0 || size > len(rest) {
			return nil, fmt.Errorf("%w: column %d of %d is cut off", errMalformedRow, i+1, len(wires))
		}
		fields = append(fields, rest[:size:size])
		rest = rest[size:]
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%w: %d bytes are left after %d columns", errMalformedRow, len(rest), len(wires))
	}
	return fields, nil
}

// JoinRow is the inverse of SplitRow: it encodes the values as one row in MySQL's binary protocol, and appends it to dst.
func JoinRow(dst []byte, wires []Wire, fields [][]byte) []byte {
	start := len(dst)
	dst = append(dst, make([]byte, (len(wires)+9)/8)...)
	for i, wire := range wires {
		value := fields[i]
		if value == nil {
			dst[start+(i+2)/8] |= 1 << ((i + 2) % 8)
			continue
		}
		switch wire.width() {
		case -1:
			dst = append(dst, byte(len(value)))
		case -2:
			dst = appendLengthEncoded(dst, uint64(len(value)))
		}
		dst = append(dst, value...)
	}
	return dst
}

// ReadLengthEncoded decodes a length-encoded integer of the MySQL protocol ("Protocol::LengthEncodedInteger"). used is 0 if b is too short.
func ReadLengthEncoded(b []byte) (n uint64, used int) {
	if len(b) == 0 {
		return 0, 0
	}
	size := 0
	switch b[0] {
	case 0xfc:
		size = 2
	case 0xfd:
		size = 3
	case 0xfe:
		size = 8
	default:
		return uint64(b[0]), 1
	}
	if len(b) < 1+size {
		return 0, 0
	}
	var word [8]byte
	copy(word[:], b[1:1+size])
	return binary.LittleEndian.Uint64(word[:]), 1 + size
}

func appendLengthEncoded(dst []byte, n uint64) []byte {
	switch {
	case n < 0xfb:
		return append(dst, byte(n))
	case n < 1<<16:
		return append(dst, 0xfc, byte(n), byte(n>>8))
	case n < 1<<24:
		return append(dst, 0xfd, byte(n), byte(n>>8), byte(n>>16))
	}
	return binary.LittleEndian.AppendUint64(append(dst, 0xfe), n)
}

// AppendRow appends a row, with its length before it, to the uncompressed content of a chunk.
func AppendRow(plain, row []byte) []byte {
	return append(binary.AppendUvarint(plain, uint64(len(row))), row...)
}

// EachRow calls yield with each row of a decoded chunk, and stops at the first error.
func EachRow(plain []byte, yield func(row []byte) error) error {
	for at := 0; at < len(plain); {
		size, used := binary.Uvarint(plain[at:])
		if used <= 0 || size > uint64(len(plain)-at-used) {
			return fmt.Errorf("row at byte %d of the chunk is cut off: %w", at, ErrDamaged)
		}
		at += used
		if err := yield(plain[at : at+int(size)]); err != nil {
			return err
		}
		at += int(size)
	}
	return nil
}
