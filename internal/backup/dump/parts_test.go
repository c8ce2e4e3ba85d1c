package dump

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestLoadableFunctionsAreReadWithTheirCreateStatements(t *testing.T) {
	master, _ := servers(t)
	require.NoError(t, master.Exec(t.Context(),
		"INSERT INTO mysql.func VALUES ('fnv', 2, 'a.so', 'function'), ('mid', 1, 'b.so', 'aggregate')"))
	t.Cleanup(func() {
		assert.NoError(t, master.Exec(context.Background(), "DELETE FROM mysql.func WHERE dl IN ('a.so', 'b.so')"))
	})
	s, err := connect(t.Context(), config(master))
	require.NoError(t, err)
	defer s.close()
	parts, err := readParts(t.Context(), s)
	require.NoError(t, err)
	assert.Subset(t, parts, []snapshot.Part{
		{Kind: "library function", Name: "fnv", Create: "CREATE FUNCTION `fnv` RETURNS INTEGER SONAME 'a.so'"},
		{Kind: "library function", Name: "mid", Create: "CREATE AGGREGATE FUNCTION `mid` RETURNS REAL SONAME 'b.so'"}})
}
