package differential

import (
	"database/sql"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// flaw is something that is broken at the source, and that MySQL may refuse to create. A restore may lack it if a note names it.
// Routines, and triggers that only name other tables, can always be created, and must be there.
type flaw struct {
	kind flawKind
	// object is where a picture has it.
	object string
	// name is that of the view, trigger or key. Of a grant it is the line in the picture.
	name string
	// words are what its note must have.
	words []string
}

type flawKind int

const (
	brokenView flawKind = iota
	brokenTrigger
	brokenKey
	brokenGrant
)

const (
	// The only column that the stories take from a trigger is fax.
	brokenTriggersSQL = `SELECT TRIGGER_SCHEMA, EVENT_OBJECT_TABLE, TRIGGER_NAME FROM information_schema.TRIGGERS
		WHERE ACTION_STATEMENT LIKE '%.fax' AND NOT EXISTS (SELECT 1 FROM information_schema.COLUMNS
		WHERE TABLE_SCHEMA = TRIGGER_SCHEMA AND TABLE_NAME = EVENT_OBJECT_TABLE AND COLUMN_NAME = 'fax')`
	standInTriggersSQL = `SELECT CONCAT(TRIGGER_SCHEMA, '.', EVENT_OBJECT_TABLE), TRIGGER_NAME FROM information_schema.TRIGGERS
		WHERE LOCATE('` + snapshot.BrokenProgramMark + `', ACTION_STATEMENT)`
	keysSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME,
		CONSTRAINT_NAME FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_NAME IS NOT NULL`
	// partsSQL has what a key or a grant can name, with the collation of a column.
	partsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, IFNULL(COLLATION_NAME, '') FROM information_schema.COLUMNS
		WHERE TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema')
		UNION ALL SELECT TABLE_SCHEMA, TABLE_NAME, '', '' FROM information_schema.TABLES
		UNION ALL SELECT ROUTINE_SCHEMA, ROUTINE_NAME, '', '' FROM information_schema.ROUTINES`
)

// findFlaws asks a server what is broken.
func findFlaws(t *testing.T, db *sql.DB) []flaw {
	found := findBrokenViews(t, db)
	for _, r := range rowsOf(t, db, brokenTriggersSQL) {
		found = append(found, flaw{brokenTrigger, r[0] + "." + r[1], r[2], r[2:]})
	}
	collations := map[[3]string]string{}
	for _, r := range rowsOf(t, db, partsSQL) {
		collations[[3]string(r)] = r[3]
	}
	for _, r := range rowsOf(t, db, keysSQL) {
		if parent, there := collations[[3]string(r[3:])]; !there || parent != collations[[3]string(r)] {
			found = append(found, flaw{brokenKey, r[0] + "." + r[1], r[6], r[6:]})
		}
	}
	for _, r := range rowsOf(t, db, objectGrantsSQL) {
		if _, there := collations[[3]string(r[2:])]; !there {
			found = append(found, flaw{brokenGrant, accountObject(r), strings.Join(r, " "), []string{r[0], r[3]}})
		}
	}
	return found
}

func findBrokenViews(t *testing.T, db *sql.DB) (found []flaw) {
	for _, r := range rowsOf(t, db, viewsSQL) {
		_, err := db.ExecContext(t.Context(), "SELECT * FROM "+sqltext.Identifier(r[0], r[1])+" LIMIT 0")
		if conn.ErrorNumber(err) == 0 {
			require.NoError(t, err)
			continue
		}
		found = append(found, flaw{brokenView, r[0] + "." + r[1], r[1], r[1:2]})
	}
	return found
}

// cut returns the lines of its object without the flaw.
func (f flaw) cut(lines []string) []string {
	switch lines = slices.Clone(lines); f.kind {
	case brokenKey:
		return slices.DeleteFunc(lines, isKey(f.name))
	case brokenGrant:
		return slices.DeleteFunc(lines, func(line string) bool { return line == f.name })
	case brokenTrigger: // mysqldump sets the session before it, and back after it
		from := slices.IndexFunc(lines, has("TRIGGER `"+f.name+"`"))
		if from < 0 {
			return lines
		}
		for !strings.Contains(lines[from], "SET @saved_cs_client") {
			from--
		}
		return slices.Delete(lines, from, from+1+slices.IndexFunc(lines[from:], has("= @saved_col_connection")))
	}
	return nil
}

// keyIndex is an index that MySQL may have made: the column of all foreign keys that are migrated is parent.
var keyIndex = regexp.MustCompile("^  KEY `(\\w+)` \\(`parent`\\)$")

// excuse returns the source's and the restored lines of an object, without the differences that the restore's notes may explain.
func (p picture) excuse(object string, got picture) (source, restored []string) {
	source, restored = p.objects[object], got.objects[object]
	for _, f := range p.flaws {
		if f.object == object && len(f.cut(restored)) == len(restored) && got.notes.name(f.words...) {
			source = f.cut(source)
		}
		// A view that selects from a missing one is there, and stays broken after the source has mended both.
		if f.kind == brokenView && got.objects[f.object] == nil && len(restored) == 1 && strings.Contains(restored[0], "`"+f.name+"`") {
			source = source[:min(len(source), 1)]
		}
	}
	_, table, _ := strings.Cut(object, ".")
	if !got.notes.name(table, "index") {
		return source, restored
	}
	source, restored = keyIndexesLast(source), keyIndexesLast(restored) // a kept index that was renamed also keeps its place
	kept := slices.IndexFunc(restored, func(line string) bool {
		index := keyIndex.FindStringSubmatch(line)
		return index != nil && !slices.Contains(source, line) && got.notes.name(table, "index", index[1])
	})
	if kept < 0 {
		return source, restored
	}
	// A later index without a name is called after its first column, with a number if the kept index has that name.
	numbered, later := slices.Index(restored, "  KEY `parent_2` (`parent`,`n`)"), slices.IndexFunc(source, has("` (`parent`,`n`)"))
	if numbered >= 0 && later >= 0 && got.notes.name(table, "index", "parent_2") {
		restored[numbered] = source[later]
	}
	// Beside the kept index, MySQL makes none for a later key.
	return slices.DeleteFunc(source, func(line string) bool {
		index := keyIndex.FindStringSubmatch(line)
		return index != nil && !slices.Contains(restored, line) && slices.ContainsFunc(source, isKey(index[1]))
	}), slices.Delete(restored, kept, kept+1)
}

func keyIndexesLast(lines []string) []string {
	return slices.SortedStableFunc(slices.Values(lines), func(a, b string) int {
		return when(keyIndex.MatchString(a), 1) - when(keyIndex.MatchString(b), 1)
	})
}

func isKey(name string) func(line string) bool { return has("CONSTRAINT `" + name + "` FOREIGN KEY") }

func has(text string) func(line string) bool {
	return func(line string) bool { return strings.Contains(line, text) }
}

// notes are those of a restore.
type notes []snapshot.Note

// name says whether one note has all the words.
func (all notes) name(words ...string) bool {
	return slices.ContainsFunc(all, func(n snapshot.Note) bool {
		return !slices.ContainsFunc(words, func(word string) bool {
			return !regexp.MustCompile(`\b` + regexp.QuoteMeta(word) + `\b`).MatchString(n.Of + " " + n.Text + " " + n.SQL)
		})
	})
}

func TestOnlyANoteOnWhatWasBrokenExcusesADifference(t *testing.T) {
	const index, key = "  KEY `old` (`parent`)", "  CONSTRAINT `fk` FOREIGN KEY (`parent`) REFERENCES `p` (`id`)"
	source := picture{objects: map[string][]string{"d.t": {"table", key}, "d.broken": {"view"}, "d.sound": {"view"},
		"d.remade": {"  KEY `fk` (`parent`)", key}, "d.renamed": {"  KEY `chosen` (`parent`)", key}},
		flaws: []flaw{{brokenView, "d.broken", "broken", []string{"broken"}}, {brokenKey, "d.t", "fk", []string{"fk"}}}}
	for name, c := range map[string]struct {
		object   string
		restored []string
		note     string
		excused  bool
	}{
		"a broken view is missing":            {"d.broken", nil, "view d.broken is left out", true},
		"the note names another view":         {"d.broken", nil, "view d.broken_too is left out", false},
		"a broken view has another text":      {"d.broken", []string{"other"}, "view d.broken is left out", false},
		"a sound view is missing":             {"d.sound", nil, "view d.sound is left out", false},
		"a broken key is missing":             {"d.t", []string{"table"}, "key fk is left out", true},
		"its table is missing too":            {"d.t", nil, "key fk is left out", false},
		"a key's index stays":                 {"d.t", []string{"table", index, key}, "table d.t keeps index old", true},
		"a key's index stays without notes":   {"d.t", []string{"table", index, key}, "", false},
		"it stays for a later key":            {"d.remade", []string{index, key}, "table d.remade keeps index old", true},
		"it lacks the name that it was given": {"d.renamed", []string{index, key}, "table d.renamed keeps index old", false},
	} {
		got := picture{objects: maps.Clone(source.objects), notes: notes{{Text: c.note}}}
		got.objects[c.object] = c.restored
		assert.Equal(t, c.excused, slices.Equal(source.excuse(c.object, got)), name)
	}
}
