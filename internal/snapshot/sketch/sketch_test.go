package sketch

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDifferenceIsCompleteAndExactOrSaysThatItIsNot(t *testing.T) {
	const rows = 30_000 // 4,096 cells
	random := rand.New(rand.NewPCG(1, 2))
	for differing, fits := range map[int]bool{0: true, 1: true, 2800: true, 3600: false, rows: false} {
		stored, read := New(1e6, 1e9), New(4*rows, 1e9)
		want, got := map[uint64]string{}, map[uint64]string{}
		for i := range rows {
			m := Mark{Hash: random.Uint64(), Key: fmt.Append(nil, rows-i, "\x00")}
			if []*Sketch{stored, read}[i%2].Toggle(m); i < differing {
				want[m.Hash] = string(m.Key)
			} else {
				[]*Sketch{read, stored}[i%2].Toggle(m)
			}
		}
		stored.Shrink(rows, 1e9)
		parsed, err := Parse(stored.Bytes())
		require.NoError(t, err)
		marks, complete := parsed.Difference(read)
		for _, m := range marks {
			got[m.Hash] = string(m.Key)
		}
		if assert.Equal(t, fits, complete, differing); fits {
			assert.Equal(t, want, got)
		}
	}
}

func TestSketchStaysWithinItsMemoryWhateverTheKeys(t *testing.T) {
	s := New(1e12, 1e15)
	s.Toggle(Mark{Hash: 1, Key: make([]byte, 3072)})
	assert.LessOrEqual(t, len(s.data), maxBytes)
}

func TestStoredFormsStayAndMalformedOnesAreRefused(t *testing.T) {
	s, m := New(0, 0), Mark{Hash: 7, Key: []byte("k")}
	s.Toggle(m)
	assert.Equal(t, "aafc7367a142bb03", fmt.Sprintf("%.8x", sha256.Sum256(AppendMark(s.Bytes(), m))))
	for _, stored := range [][]byte{nil, make([]byte, 4), s.Bytes()[1:]} {
		_, err := Parse(stored)
		assert.Error(t, err)
	}
	assert.Error(t, EachMark(AppendMark(nil, m)[:10], func(Mark) {}))
}
