package search

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func gtids(transactions []Transaction) (names []string) {
	for _, t := range transactions {
		names = append(names, t.GTID)
	}
	return names
}

func TestShortlistFindsDestructiveChangeAmongManyRoutineOnes(t *testing.T) {
	list := Shortlist{Size: 10}
	for n := range 100_000 {
		c := Change{Kind: Update, Database: "shop", Table: "t" + strconv.Itoa(n%50), Rows: 1, Destroys: true}
		switch {
		case n == 60_001:
			c = Change{Kind: Drop, Database: "shop", Table: "orders", Statement: "DROP TABLE orders", Destroys: true}
		case n == 70_001 || n == 70_002:
			c.Table, c.Kind, c.Rows = "items", Delete, 5000
		case n%100 == 0:
			c = Change{Kind: Truncate, Database: "shop", Table: "cache" + strconv.Itoa(n%3000), Statement: "TRUNCATE", Destroys: true}
		case n%100 == 7:
			c.Kind, c.Rows, c.Destroys = Insert, 9000, false
		}
		list.Add(Transaction{GTID: strconv.Itoa(n), Changes: []Change{c}})
	}
	require.Len(t, list.Transactions(), 10)
	assert.Subset(t, gtids(list.Transactions()), []string{"60001", "70001"})
	assert.Subset(t, gtids(list.Suspects()), []string{"60001", "70001"})
	assert.Len(t, list.Suspects(), 4)
}

func TestShortlistMemoryIsBoundedWithManyTables(t *testing.T) {
	list := Shortlist{Size: 5}
	list.Add(Transaction{GTID: "mistake", Changes: []Change{{Kind: Delete, Table: "orders", Rows: 9, Destroys: true}}})
	for n := range 2 * maxGroups {
		list.Add(Transaction{Changes: []Change{{Kind: Insert, Table: strconv.Itoa(n), Rows: 100}}})
	}
	assert.LessOrEqual(t, len(list.groups), maxGroups)
	assert.Equal(t, []string{"mistake"}, gtids(list.Suspects()))
}

func TestFilterSelectsMatchingChanges(t *testing.T) {
	rows := Change{Kind: Delete, Database: "shop", Table: "items", Rows: 5, Destroys: true}
	drop := Change{Kind: Drop, Database: "shop", Statement: "DROP DATABASE shop", Destroys: true}
	routine := Change{Kind: Drop, Database: "shop", Statement: "DROP PROCEDURE p"}
	ddl, err := ParseKinds([]string{"DDL"})
	require.NoError(t, err)
	for name, row := range map[string]struct {
		filter Filter
		want   []Change
	}{
		"a table is dropped with its database": {Filter{Tables: []snapshot.TableID{{Database: "shop", Name: "orders"}}}, []Change{drop}},
		"a statement may have changed many":    {Filter{MinRows: 6}, []Change{drop}},
		"the least number counts":              {Filter{MinRows: 5}, []Change{rows, drop}},
		"ddl stands for several kinds":         {Filter{Kinds: ddl}, []Change{drop, routine}},
		"another database":                     {Filter{Databases: []string{"crm"}}, nil},
	} {
		got, matches := row.filter.Apply(Transaction{Changes: []Change{rows, drop, routine}})
		assert.Equal(t, row.want, got.Changes, name)
		assert.Equal(t, row.want != nil, matches, name)
	}
	_, err = ParseKinds([]string{"select"})
	assert.ErrorContains(t, err, "is not one of insert")
}

func TestFilterHidesHeartbeatWritesUnlessTheirTableIsNamed(t *testing.T) {
	matches := func(f Filter, kind Kind) bool {
		_, found := f.Apply(Transaction{Changes: []Change{{Kind: kind, Database: "failoverd", Table: "heartbeat", Rows: 1, Destroys: true}}})
		return found
	}
	assert.False(t, matches(Filter{}, Update))
	assert.True(t, matches(Filter{Databases: []string{"failoverd"}}, Update))
	assert.True(t, matches(Filter{}, Drop))
}
