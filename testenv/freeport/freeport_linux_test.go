package freeport

import (
	"net"
	"os/exec"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// By chance, a few of so many would be the same.
const count = 400

func TestReservedPortsDiffer(t *testing.T) {
	all, err := Addresses(count)
	require.NoError(t, err)
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), count)
}

func TestReservedPortTakesAListenerWhileProcessesStart(t *testing.T) {
	var starting sync.WaitGroup
	t.Cleanup(starting.Wait)
	starting.Go(func() {
		for t.Context().Err() == nil {
			assert.NoError(t, exec.Command("true").Run())
		}
	})
	for range count {
		listener, err := net.Listen("tcp", Address(t))
		require.NoError(t, err)
		require.NoError(t, listener.Close())
	}
}
