package dump

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestSlicesOfAStringKeyHoldEachRowOnce(t *testing.T) {
	master, _ := servers(t)
	ctx := t.Context()
	const hash = "LEFT(SHA2(n, 256), 32)" // MySQL 9.7 has no MD5
	keys := []struct {
		column, value string
		splits        bool
	}{{"BINARY(16)", "UNHEX(" + hash + ")", true}, {"CHAR(36)", "UPPER(INSERT(" + hash + ", 9, 0, '-'))", true},
		{"VARCHAR(40) CHARSET latin1 COLLATE latin1_bin", hash, true}, {"VARCHAR(40) CHARSET utf16", hash, true},
		{"VARCHAR(40)", "CONCAT('é''', n)", false}, {"INT", "n", true}, {"DATE", "'2020-01-01' + INTERVAL n DAY", false}}
	require.NoError(t, master.Exec(ctx, "CREATE DATABASE sliced"))
	defer func() { assert.NoError(t, master.Exec(ctx, "DROP DATABASE sliced")) }()
	for i, key := range keys {
		require.NoError(t, master.Exec(ctx, fmt.Sprintf("CREATE TABLE sliced.t%d (k %s, n INT, PRIMARY KEY (k, n)) SELECT %s k, n FROM "+
			"JSON_TABLE(CONCAT('[', REPEAT('0,', 499), '0]'), '$[*]' COLUMNS (n FOR ORDINALITY)) j", i, key.column, key.value)))
	}
	point, err := New(config(master)).Open(ctx, 1)
	require.NoError(t, err)
	defer point.Close()
	schema, err := point.Schema(ctx)
	require.NoError(t, err)
	for i, key := range keys {
		id := snapshot.TableID{Database: "sliced", Name: fmt.Sprint("t", i)}
		table := schema.Tables[slices.IndexFunc(schema.Tables, func(t snapshot.Table) bool { return t.ID() == id })]
		ranges, err := point.Slices(ctx, table, 8)
		require.NoError(t, err)
		rows, distinct, largest := 0, map[string]bool{}, 0
		for _, r := range ranges {
			before := rows
			require.NoError(t, point.Read(ctx, 0, table, r, func(row []byte) error { rows, distinct[string(row)] = rows+1, true; return nil }))
			largest = max(largest, rows-before)
		}
		assert.Equal(t, []int{500, 500}, []int{rows, len(distinct)}, key.column)
		assert.Equal(t, key.splits, largest < 150, key.column)
	}
}
