package soak

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPairCountsOnlyWithinTheFirstOnesAftermath(t *testing.T) {
	done := []*Done{{"kill", second(0), second(10)}, {"batch", second(70), second(71)}, {"kill", second(72), second(73)}}
	assert.Equal(t, []pair{{"kill", "batch"}, {"batch", "kill"}}, pairsOf(done))
}

func TestPairsOutliveARun(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pairs.txt")
	first, err := OpenPairs(path)
	require.NoError(t, err)
	require.NoError(t, first.note([]*Done{{Family: "kill"}, {Family: "batch", Began: time.Time{}.Add(time.Second)}}))
	again, err := OpenPairs(path)
	require.NoError(t, err)
	assert.Equal(t, map[pair]bool{{"kill", "batch"}: true}, again.seen)
}
