package protected

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestOnlyAckerFetchesAgainWhenItsRelayLogFilesAreGone(t *testing.T) {
	testenv.Long(t)
	d := own(t, 2, stage.Options{})
	base := d.value(d.candidate, "SELECT @@relay_log_basename")
	d.do(d.candidate.Stop)
	logs, err := filepath.Glob(base + ".0*")
	require.NoError(t, err)
	require.NotEmpty(t, logs)
	for _, log := range logs {
		require.NoError(t, os.Remove(log))
	}

	d.recovers()

	d.nothingIsLost()
}
