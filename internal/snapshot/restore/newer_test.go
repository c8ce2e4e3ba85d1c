package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestRestoreSkipsSnapshotMarkedAsDamaged(t *testing.T) {
	s := newShelf(t)
	marked := s.later(t, 35, func(*snapshot.Manifest, *snapshot.Schema, *snapshot.Catalog) {})
	require.NoError(t, snapshot.MarkDamage(t.Context(), s.Stores[0].Store, "shop",
		snapshot.VerifyReport{ID: marked, Damages: []snapshot.Damage{{What: "a chunk"}}}))
	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	assert.Equal(t, s.ids[2], c.Manifest.ID)
	assert.Equal(t, upto(40), c.Reaches())
	assert.Contains(t, c.SkippedDamage(), marked)

	for _, w := range []Wanted{{Snapshot: marked}, {SnapshotOnly: true}, {Unfinished: begun(marked)}} { // its other tables may be whole
		c, err := Choose(t.Context(), s.Repository, w)
		require.NoError(t, err)
		assert.Equal(t, marked, c.Manifest.ID)
		assert.Empty(t, c.SkippedDamage())
	}
}

func TestRestoreFailsIfOnlyDivergedSnapshotHasLaterWrites(t *testing.T) {
	stray := gtidset.Span("bbbbbbbb-0000-0000-0000-000000000001", 1, 1)
	for executed, warnings := range map[int64]int{38: 0, 45: 1} {
		s := newShelf(t)
		var told []error
		s.Warn = func(err error) { told = append(told, err) }
		id := s.later(t, executed, func(m *snapshot.Manifest, _ *snapshot.Schema, _ *snapshot.Catalog) {
			m.GTIDs, m.Diverged = m.GTIDs.Union(stray), stray
		})
		_, err := Choose(t.Context(), s.Repository, Wanted{})
		assert.Equal(t, warnings > 0, errors.As(err, new(*IncompleteError)), err)
		for _, asked := range []Wanted{{ToGTIDs: upto(40)}, {Snapshot: id, SnapshotOnly: true, IncludeDiverged: true}} {
			_, err = Choose(t.Context(), s.Repository, asked)
			require.NoError(t, err)
		}
		c, err := Choose(t.Context(), s.Repository, Wanted{CatchesUp: true})
		require.NoError(t, err)
		assert.Equal(t, upto(40), c.Reaches())
		require.Len(t, told, warnings)
		for _, warning := range told {
			assert.ErrorContains(t, warning, "lacks "+master+":41-45")
			assert.ErrorContains(t, warning, id)
		}
	}
}

func TestSchemaCheckIgnoresDDLSpellingAndImplicitForeignKeyIndex(t *testing.T) {
	const (
		head    = "CREATE TABLE `t` (\n  `id` int NOT NULL,\n  `p` int DEFAULT NULL,\n"
		tail    = "  CONSTRAINT `t_ibfk_1` FOREIGN KEY (`p`) REFERENCES `o` (`id`)\n) DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci"
		wide    = "  KEY `p` (`p`,`id`),\n"
		narrow  = "  KEY `p` (`p`),\n"
		renamed = "  KEY `p_2` (`p`,`id`),\n"
	)
	for _, c := range []struct {
		name, source, restored string
		accepted               bool
	}{
		{"the source has dropped its generated index", wide, narrow + renamed, true},
		{"the source has made its generated index again", wide, renamed, true},
		{"an index was added without the log", wide, narrow, false},
		{"another index was dropped without the log", wide, wide + "  KEY `id` (`id`),\n", false},
		{"a unique index was dropped without the log", wide, "  UNIQUE KEY `u` (`p`),\n" + wide, false},
		{"an implied collation", "  `s` text CHARACTER SET latin1,\n", "  `s` text CHARACTER SET latin1 COLLATE latin1_swedish_ci,\n", true},
		{"the table's collation", "  `s` text,\n", "  `s` text CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci,\n", true},
		{"another collation", "  `s` text CHARACTER SET latin1,\n", "  `s` text CHARACTER SET latin1 COLLATE latin1_general_ci,\n", false},
		{"another character set", "  `s` text,\n", "  `s` text CHARACTER SET latin1,\n", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newShelf(t)
			table := func(items string) snapshot.Schema {
				return snapshot.Schema{Tables: []snapshot.Table{{Database: "a", Name: "t", Create: head + items + tail}}}
			}
			s.later(t, 35, func(m *snapshot.Manifest, schema *snapshot.Schema, _ *snapshot.Catalog) {
				m.Format, m.Physical, m.Full, *schema = snapshot.FormatPhysical, true, true, table(c.source)
			})
			choice, err := Choose(t.Context(), s.Repository, Wanted{})
			require.NoError(t, err)
			server := &recordingServer{}
			server.meddle = func() { server.job.Schema = table(c.restored) }
			result, err := choice.Restore(t.Context(), server, Options{})
			require.NoError(t, err)
			if require.Equal(t, !c.accepted, result.Report.Differs()); !c.accepted {
				return
			}
			assert.Equal(t, c.source == wide, strings.Contains(fmt.Sprint(result.Report.Notes), "a.t keeps an index"))
		})
	}
}
