package dump

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestSnapshotUnderWriteLockReleasesIt(t *testing.T) {
	master, slave := busyDatabase(t, append(filled("t", "InnoDB", 1), filled("old", "MyISAM", 1)...)...)
	t.Run("when its views are open", func(t *testing.T) {
		executed, err := master.Executed(t.Context())
		require.NoError(t, err)
		var p *point
		require.EventuallyWithT(t, func(c *assert.CollectT) { // a busy machine may need more than maxWriteStall
			p, err = tryOpenPoint(t.Context(), New(config(master)), 1, locklessAttempts+1, nil)
			assert.NoError(c, err)
		}, soon, 10*time.Millisecond)
		defer p.Close()
		replicate(t, master, slave, "DELETE FROM busy.t")
		assert.Positive(t, p.About().Stall)
		assert.Equal(t, gtidset.Must(executed).String(), p.About().GTIDs.String())
		for _, name := range []string{"t", "old"} {
			assert.Len(t, rowsOf(t, p, tableOf(t, p.schema, "busy", name)), 30, name)
		}
	})
	t.Run("when an idle session keeps a table open", func(t *testing.T) {
		idle, err := connect(t.Context(), config(master))
		require.NoError(t, err)
		defer idle.close()
		require.NoError(t, idle.exec(t.Context(), "HANDLER busy.old OPEN"))
		_, err = tryOpenPoint(t.Context(), New(config(master)), 1, locklessAttempts+1, nil)
		require.ErrorIs(t, err, ErrBusy)
		assert.ErrorContains(t, err, "lock against writes")
		replicate(t, master, slave, "INSERT INTO busy.t VALUES (31, '')")
	})
}
