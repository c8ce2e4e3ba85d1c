// Package sketch finds the few rows in which two large tables differ, from a small summary of each. The summary is an invertible Bloom
// lookup table (Goodrich and Mitzenmacher, 2011): each row is folded by XOR into four cells, so rows that both tables have cancel out, and
// a cell with one row left gives that row's key away. Its layout is stored in backups, and must not change.
package sketch

import (
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"
)

// Mark stands for one version of one row: 64 bits of the row's hash, and its key.
type Mark struct {
	Hash uint64
	Key  []byte
}

const (
	// parts is the number of equal arrays of cells. A mark is in one cell of each.
	parts = 4
	// A cell has the hash, 32 bits that tell one mark from a mixture, the key's length, and the key.
	checkAt, lengthAt, keyAt = 8, 12, 14

	minCells = 64
	maxBytes = 32 << 20
	// A sketch has at most one cell for rowsPerCell rows, and one byte for bytesPerByte bytes of them.
	rowsPerCell, bytesPerByte = 6, 48
)

// Sketch summarizes a set of marks. It can list them while they number less than about three quarters of its cells.
type Sketch struct {
	cells int // in each part; a power of two
	width int // of a cell; it grows with the longest key
	data  []byte
}

// New returns an empty sketch for a table with this many rows and bytes, or fewer.
func New(rows, bytes int64) *Sketch { return &Sketch{cells: cellsFor(rows, bytes, keyAt)} }

func cellsFor(rows, bytes int64, width int) int {
	most := min(rows/rowsPerCell, min(bytes/bytesPerByte, maxBytes)/int64(max(width, keyAt))) / parts
	return 1 << (bits.Len64(uint64(max(most, minCells))) - 1)
}

// Shrink reduces the sketch to the size for a table with this many rows and bytes.
func (s *Sketch) Shrink(rows, bytes int64) { s.reshape(cellsFor(rows, bytes, s.width), s.width) }

// reshape leaves at most so many cells, of at least this width. A cell's number is a remainder, so the upper cells fold onto the lower.
func (s *Sketch) reshape(cells, width int) {
	cells, width = min(cells, s.cells), max(width, s.width, keyAt)
	for parts*cells*width > maxBytes && cells > minCells {
		cells /= 2
	}
	if cells != s.cells || width != s.width {
		before := *s
		*s = Sketch{cells: cells, width: width, data: make([]byte, parts*cells*width)}
		s.fold(&before)
	}
}

// fold toggles the marks of other, which has no fewer cells and no wider ones.
func (s *Sketch) fold(other *Sketch) {
	for at := range parts * other.cells {
		into := s.cell(at/other.cells*s.cells + at%s.cells)
		subtle.XORBytes(into, into, other.cell(at))
	}
}

func (s *Sketch) cell(at int) []byte { return s.data[at*s.width : (at+1)*s.width] }

func (s *Sketch) place(hash uint64, part int) int {
	return part*s.cells + int(scramble(hash, part)&uint64(s.cells-1))
}

// scramble derives the nth of several independent numbers from a hash. It must not be linear under XOR.
func scramble(hash uint64, n int) uint64 {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	hash += uint64(n+1) * odd
	for range 2 {
		high, low := bits.Mul64(hash, odd)
		hash = high ^ low
	}
	return hash
}

// Toggle adds a mark, or removes it if the sketch has it.
func (s *Sketch) Toggle(m Mark) {
	if need := keyAt + len(m.Key); need > s.width {
		s.reshape(s.cells, need)
	}
	cell := binary.LittleEndian.AppendUint64(make([]byte, 0, 128), m.Hash)
	cell = binary.LittleEndian.AppendUint32(cell, uint32(scramble(m.Hash, parts)))
	cell = append(binary.LittleEndian.AppendUint16(cell, uint16(len(m.Key))), m.Key...)
	for part := range parts {
		into := s.cell(s.place(m.Hash, part))
		subtle.XORBytes(into, into, cell)
	}
}

// Difference returns the marks that only one of s and other has. complete is false if they are too many. It uses s up.
func (s *Sketch) Difference(other *Sketch) (marks []Mark, complete bool) {
	s.reshape(other.cells, other.width)
	s.fold(other)
	for listed := -1; listed < len(marks) && len(marks) <= parts*s.cells; {
		listed = len(marks)
		for at := range parts * s.cells {
			if m, alone := s.markIn(at); alone {
				marks = append(marks, m)
				s.Toggle(m)
			}
		}
	}
	return marks, !slices.ContainsFunc(s.data, func(b byte) bool { return b != 0 })
}

// markIn returns the mark of a cell that holds exactly one.
func (s *Sketch) markIn(at int) (_ Mark, alone bool) {
	cell := s.cell(at)
	hash, end := binary.LittleEndian.Uint64(cell), keyAt+int(binary.LittleEndian.Uint16(cell[lengthAt:]))
	if binary.LittleEndian.Uint32(cell[checkAt:]) != uint32(scramble(hash, parts)) || s.place(hash, at/s.cells) != at || end > len(cell) {
		return Mark{}, false
	}
	return Mark{Hash: hash, Key: slices.Clone(cell[keyAt:end])}, true
}

// Bytes returns the stored form: the cells, and then their width.
func (s *Sketch) Bytes() []byte {
	s.reshape(s.cells, s.width)
	return binary.LittleEndian.AppendUint32(slices.Clip(s.data), uint32(s.width))
}

var errMalformed = errors.New("the sketch is malformed")

// Parse is the inverse of Bytes. The sketch keeps stored.
func Parse(stored []byte) (*Sketch, error) {
	end := len(stored) - 4
	if end < 0 {
		return nil, errMalformed
	}
	s := &Sketch{width: max(int(binary.LittleEndian.Uint32(stored[end:])), keyAt), data: stored[:end]}
	if s.cells = end / s.width / parts; bits.OnesCount(uint(s.cells)) != 1 || parts*s.cells*s.width != end {
		return nil, errMalformed
	}
	return s, nil
}

// AppendMark adds m to a list of marks in its stored form.
func AppendMark(list []byte, m Mark) []byte {
	return append(binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint64(list, m.Hash), uint16(len(m.Key))), m.Key...)
}

// EachMark calls use with each mark of such a list. The keys share its memory.
func EachMark(list []byte, use func(Mark)) error {
	const head = 10
	for len(list) >= head {
		end := head + int(binary.LittleEndian.Uint16(list[8:]))
		if end > len(list) {
			break
		}
		use(Mark{Hash: binary.LittleEndian.Uint64(list), Key: list[head:end]})
		list = list[end:]
	}
	if len(list) > 0 {
		return errMalformed
	}
	return nil
}
