package harness

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestPinAndUnpinReachEveryThread(t *testing.T) {
	everyThreadHas := func(cores int) {
		threads, err := filepath.Glob("/proc/self/task/*")
		require.NoError(t, err)
		for _, thread := range threads {
			id, err := strconv.Atoi(filepath.Base(thread))
			require.NoError(t, err)
			var set unix.CPUSet
			require.NoError(t, unix.SchedGetaffinity(id, &set))
			assert.Equal(t, cores, set.Count())
		}
	}
	require.NoError(t, Pin(os.Getpid(), 0))
	everyThreadHas(1)
	require.NoError(t, Unpin(os.Getpid()))
	everyThreadHas(len(givenCores))
	assert.Error(t, Pin(os.Getpid(), len(givenCores)))
}
