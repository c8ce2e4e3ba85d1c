package dump

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestFailedHandoverOfLocksLeavesThemUnchanged(t *testing.T) {
	_, slave := busyDatabase(t, "CREATE TABLE busy.a (id INT)", "CREATE TABLE busy.b (id INT)")
	p, _ := openWithoutYielder(t, slave)
	locks := func() []string {
		all, err := conn.Column[string](t.Context(), slave.DB(),
			"SELECT CONCAT(OBJECT_NAME, ' ', OWNER_THREAD_ID) FROM performance_schema.metadata_locks "+
				"WHERE OBJECT_SCHEMA = 'busy' AND OBJECT_TYPE = 'TABLE'")
		require.NoError(t, err)
		return all
	}
	before := locks()
	require.Len(t, before, 2)
	p.definitionLocks.take = func(ctx context.Context, s *session, tables []snapshot.Table) error {
		require.NoError(t, lockDefinitions(ctx, s, tables))
		return errBlocked // as if a further table had timed out
	}
	require.ErrorIs(t, p.definitionLocks.keepOnly(t.Context(), func(t snapshot.Table) bool { return t.Name == "a" }), errBlocked)
	assert.ElementsMatch(t, before, locks())
}
