package load

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// misread has a function that this server refuses, though the source has it.
type misread struct{ *Server }

func (m misread) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	job.Schema.Objects = append(slices.Clone(job.Schema.Objects),
		snapshot.Object{Kind: "function", Database: "a", Name: "refused", Create: "CREATE FUNCTION refused"},
		snapshot.Object{Kind: "view", Database: "a", Name: "caller", Create: "CREATE VIEW `caller` AS select `a`.`refused`() AS `x`"})
	return m.Server.Begin(ctx, job)
}

func TestRestoreCheckIgnoresAlreadyBrokenViewsAndCharsetIntroducers(t *testing.T) {
	source, target := servers(t)
	do(t, source, "CREATE DATABASE a", "CREATE TABLE a.t (id INT PRIMARY KEY, x INT)",
		"CREATE TABLE a.checked (p INT, s VARCHAR(9), CHECK (s IN ('new', 'paid')), FOREIGN KEY (p) REFERENCES a.t (id)) CHARSET latin1",
		"CREATE TABLE a.legacy (s VARCHAR(9), e ENUM('x'), KEY (s)) CHARSET latin1", "ALTER TABLE a.legacy DEFAULT CHARSET utf8mb4",
		"CREATE TABLE a.sorted (s TEXT) CHARSET utf8mb3", "ALTER TABLE a.sorted COLLATE utf8mb3_unicode_ci",
		"CREATE VIEW a.v AS SELECT * FROM a.t", "CREATE VIEW a.atop AS SELECT z.x FROM a.v z",
		"CREATE TRIGGER a.tr BEFORE INSERT ON a.t FOR EACH ROW SET NEW.x = 1", "ALTER TABLE a.t DROP x",
		"CREATE FUNCTION a.f() RETURNS INT DETERMINISTIC RETURN 1", "CREATE VIEW a.calls AS SELECT a.f() x", "DROP FUNCTION a.f",
		"CREATE TABLE a.gone (id INT PRIMARY KEY)", "CREATE VIEW a.orphan AS SELECT z.id FROM a.gone z", "DROP TABLE a.gone")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, wanted := take(t, source, store, codec)
	into := newTarget(t, target, Options{Workers: 2})
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: misread{into}, Workers: 2})
	require.NoError(t, err)
	require.NoError(t, into.Close())

	var differing, noted []string
	for _, n := range report.Notes {
		if n.Differs {
			differing = append(differing, n.Of)
		} else {
			noted = append(noted, n.Of)
		}
	}
	assert.ElementsMatch(t, []string{"function a.refused", "view a.caller"}, differing, "%v", report.Notes)
	_, got := take(t, target, store, codec)
	for _, difference := range restore.CompareSchemas(wanted, got) {
		assert.Contains(t, noted, difference.Of, "a drill accepts only what is noted")
	}
}
