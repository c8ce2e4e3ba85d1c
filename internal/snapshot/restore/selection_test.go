package restore

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestTablesFromTemporaryServerAreEncryptedAgain(t *testing.T) {
	table := func(name, options string) snapshot.Table {
		return snapshot.Table{Database: "a", Name: name, Create: "CREATE TABLE t (\n  i int\n)" + options + " ENGINE=InnoDB"}
	}
	const on, off = " ENCRYPTION='Y'", " ENCRYPTION='N'"
	then := snapshot.Schema{Databases: []snapshot.Database{{Name: "a", Create: on}}, Tables: []snapshot.Table{table("y", on), table("n", off)}}
	now := snapshot.Schema{Tables: []snapshot.Table{table("y", off), table("n", ""), table("new", "")}}
	assert.Equal(t, []snapshot.Table{table("y", on), table("n", ""), table("new", on)}, withEncryption(now, then).Tables)
}

func TestTableRestoreReplaysOnlyTableAndItsForeignKeyParents(t *testing.T) {
	tables := []snapshot.Table{
		{Database: "a", Name: "item", Create: "FOREIGN KEY (`o`) REFERENCES `orders` (`id`))"},
		{Database: "a", Name: "orders", Create: "FOREIGN KEY (`c`) REFERENCES `b`.`cust``omer` (`id`), " +
			"FOREIGN KEY (`u`) REFERENCES `orders` (`id`))"},
		{Database: "a", Name: "land"},
		{Database: "b", Name: "cust`omer", Create: "FOREIGN KEY (`l`) REFERENCES `land` (`id`) ON DELETE CASCADE)"},
		{Database: "b", Name: "land"},
	}
	assert.Equal(t, []snapshot.Table{tables[1], tables[3], tables[4]},
		Selection{Tables: []snapshot.TableID{tables[1].ID()}}.withAncestors(tables))
}

func TestSelectedNamesAreLowercasedUnderLowerCaseTableNames(t *testing.T) {
	typed := Selection{Tables: []snapshot.TableID{{Database: "Shop", Name: "Orders"}}, As: snapshot.TableID{Database: "Shop", Name: "ORDERS"}}
	assert.Equal(t, typed, typed.Folded(map[string]string{"lower_case_table_names": "0"}))
	assert.False(t, typed.IsOwnCopy())
	schema := snapshot.Schema{Settings: map[string]string{"lower_case_table_names": "1"}, Databases: []snapshot.Database{{Name: "crm"}},
		Tables: []snapshot.Table{{Database: "crm", Name: "leads"}, {Database: "shop", Name: "orders"}}}
	assert.True(t, typed.Folded(schema.Settings).IsOwnCopy())
	exported, err := Contents{Job: Job{Schema: schema}}.Part(typed.Tables, []string{"CRM"})
	require.NoError(t, err)
	assert.Equal(t, schema.Tables, exported.Job.Schema.Tables)
}
