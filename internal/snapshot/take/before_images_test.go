package take

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

// repairBed takes snapshots of the fake source's numbered table.
type repairBed struct {
	*testing.T
	source  *fakeSource
	request Request
	log     fakeChanges
	table   snapshot.Table
}

func newRepairBed(t *testing.T, rows int) *repairBed {
	b := &repairBed{T: t, source: &fakeSource{rows: rows, size: 100}}
	b.request = request(t, b.source, objecttest.NewMemory())
	schema, err := b.source.Schema(t.Context())
	require.NoError(t, err)
	b.table = schema.Tables[1]
	b.take()
	return b
}

func (b *repairBed) row(i int) []byte { return b.source.row(b.table, i, nil) }

// other is row i with another value.
func (b *repairBed) other(i int) []byte {
	row := b.row(i)
	row[len(row)-1] = 'x'
	return row
}

func (b *repairBed) logged(before, after []byte) {
	require.NoError(b, b.log.changed.For(b.table.ID()).Note(&b.table, before, after))
}

// take takes a snapshot, which must be sound.
func (b *repairBed) take() snapshot.Manifest {
	m, err := Logical(b.Context(), b.request)
	require.NoError(b, err)
	_, err = snapshot.Verify(b.Context(), b.request.Store, b.request.Codec, m, true)
	require.NoError(b, err)
	b.request.Parent, b.request.Changes, b.log.changed = &m, &b.log, ChangeSet{}
	return m
}

func TestTableIsReadWholeIfBeforeImageIsNotTheStoredRow(t *testing.T) {
	const rows = 30_000
	for name, repair := range map[string]func(b *repairBed){
		"put back, then updated": func(b *repairBed) { b.source.rows++; b.logged(b.other(rows+1), b.row(rows+1)) },
		"put back, then deleted": func(b *repairBed) { b.logged(b.row(rows+1), nil) },
		"deleted, then inserted": func(b *repairBed) { b.logged(nil, b.row(5)) },
		"changed, then updated":  func(b *repairBed) { b.logged(b.other(5), b.row(5)) },
		"put back, then changed and changed back": func(b *repairBed) {
			b.source.rows++
			b.logged(b.row(rows+1), b.other(rows+1))
			b.logged(b.other(rows+1), b.row(rows+1))
		},
		"put back after a delta deleted it": func(b *repairBed) {
			b.logged(b.row(5), nil)
			b.take()
			b.logged(b.row(5), b.other(5))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newRepairBed(t, rows)
			repair(b)
			m := b.take()
			assert.Equal(t, string(snapshot.ByWhole), m.Tables[1].Method)
			assert.Equal(t, []snapshot.TableID{b.table.ID()}, m.Drifted)
			assert.Regexp(t, "without the binary log.*shop.numbered", strings.Join(m.Warnings, "\n"))
		})
	}
}

func TestBeforeImageIsComparedWithNewestStoredRow(t *testing.T) {
	b := newRepairBed(t, 30_000)
	b.log.readOnlySet = time.Now().Add(time.Second) // the comparison is proof enough
	for _, change := range [][2][]byte{{b.row(5), b.other(5)}, {b.other(5), nil}, {nil, b.row(5)}, {b.row(5), b.other(5)}} {
		b.logged(change[0], change[1])
		m := b.take()
		assert.Equal(t, string(snapshot.ByDelta), m.Tables[1].Method, m.Tables[1].Why)
		assert.Empty(t, m.Drifted)
	}
}

func TestScatteredChangesAreReadWholeOnlyAfterSuperReadOnlyWasSet(t *testing.T) {
	for way, set := range map[snapshot.TableMethod]time.Duration{snapshot.ByDelta: -time.Hour, snapshot.ByWhole: time.Hour} {
		b := newRepairBed(t, 2*maxComparedBytes/100)
		b.log.readOnlySet = time.Now().Add(set)
		for i := 1; i < b.source.rows; i += 5000 {
			b.logged(b.other(i), b.row(i))
		}
		m := b.take()
		assert.Equal(t, string(way), m.Tables[1].Method)
		assert.Equal(t, way == snapshot.ByWhole, len(m.Drifted) > 0)
	}
}

func TestSecondUniqueKeyOrCollationMayHideCollision(t *testing.T) {
	const unique = ",\n  UNIQUE KEY `u` (`id`)"
	for name, c := range map[string]struct {
		key          int
		keyName, sql string
		only         bool
	}{
		"a primary key":     {0, "PRIMARY", "", true},
		"only a unique key": {0, "u", unique, true},
		"both":              {0, "PRIMARY", unique, false},
		"a text key":        {1, "PRIMARY", "", false},
	} {
		table := accountTable
		table.Key, table.KeyName = []int{c.key}, c.keyName
		table.Create = "CREATE TABLE `account` (\n  `id` int" + c.sql + "\n) ENGINE=InnoDB"
		assert.Equal(t, c.only, table.CollidesOnlyByKeyBytes(), name)
	}
}
