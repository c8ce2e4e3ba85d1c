package changes

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestViewDefinersAreListedOnceEach(t *testing.T) {
	r := replayAfter(t, mysqld(t, "a"), mysqld(t, "b"), objecttest.NewMemory(),
		"CREATE DEFINER = 'made'@'%' VIEW work.v AS SELECT 1", "CREATE DEFINER = 'made'@'%' VIEW work.w AS SELECT 1",
		"CREATE OR REPLACE DEFINER = 'replaced'@'10.%' VIEW work.v AS SELECT 2", "ALTER DEFINER = 'altered'@localhost VIEW work.w AS SELECT 2",
		"CREATE DEFINER = 'routine'@'%' PROCEDURE work.p() DO 0")
	names, err := ViewDefiners(t.Context(), r.History)
	require.NoError(t, err)
	assert.Equal(t, []string{"altered@localhost", "made@%", "replaced@10.%"}, names)
}
