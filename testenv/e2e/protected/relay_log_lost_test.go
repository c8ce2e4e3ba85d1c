package protected

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

func TestOnlyAckerFetchesAgainWhenItsRelayLogFilesAreGone(t *testing.T) {
	testenv.Long(t)
	d := borrow(t, two())
	base := d.Value(d.Candidate, "SELECT @@relay_log_basename")
	d.Do(d.Candidate.Stop)
	logs, err := filepath.Glob(base + ".0*")
	require.NoError(t, err)
	require.NotEmpty(t, logs)
	for _, log := range logs {
		require.NoError(t, os.Remove(log))
	}

	d.Recovers()

	d.NothingIsLost()
}
