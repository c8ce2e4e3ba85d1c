package freeport

import (
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// By chance, a few of so many would be the same.
func TestReservedPortsDifferAndTakeAListener(t *testing.T) {
	const count = 400
	all, err := Addresses(count)
	require.NoError(t, err)
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), count)
	listener, err := net.Listen("tcp", all[0])
	require.NoError(t, err)
	assert.NoError(t, listener.Close())
}
