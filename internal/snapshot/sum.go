package snapshot

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"
)

// Sum is the content hash of a set of rows: the sum, modulo 2^256, of the SHA-256 of each encoded row. Rows may be added in any order and
// removed again, so a table's hash can be updated from its changed rows alone. A row that exists twice counts twice. It detects damage and
// mistakes, not an adversary who can choose rows.
type Sum [4]uint64

// Add adds a row to the hash.
func (s *Sum) Add(row []byte) { s.Join(HashRow(row)) }

// Remove removes a row from the hash.
func (s *Sum) Remove(row []byte) { s.Subtract(HashRow(row)) }

// Subtract removes all rows of another hash from s.
func (s *Sum) Subtract(other Sum) {
	borrow := uint64(0)
	for i := range s {
		s[i], borrow = bits.Sub64(s[i], other[i], borrow)
	}
}

// Join adds all rows of another hash to s.
func (s *Sum) Join(other Sum) {
	carry := uint64(0)
	for i := range s {
		s[i], carry = bits.Add64(s[i], other[i], carry)
	}
}

// Short returns 64 bits of the hash. They add up like the whole.
func (s Sum) Short() uint64 { return s[0] }

// HashRow returns the hash of one row.
func HashRow(row []byte) Sum {
	var s Sum
	hash := sha256.Sum256(row)
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(hash[8*i:])
	}
	return s
}

// String returns the hash as 64 hexadecimal digits.
func (s Sum) String() string {
	var raw [sha256.Size]byte
	for i, word := range s {
		binary.LittleEndian.PutUint64(raw[8*i:], word)
	}
	return hex.EncodeToString(raw[:])
}

// MarshalText encodes the hash as 64 hexadecimal digits.
func (s Sum) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses a hash from 64 hexadecimal digits.
func (s *Sum) UnmarshalText(text []byte) error {
	raw, err := hex.DecodeString(string(text))
	if err != nil || len(raw) != sha256.Size {
		return fmt.Errorf("content hash %q is not %d hexadecimal digits", text, 2*sha256.Size)
	}
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(raw[8*i:])
	}
	return nil
}
