package load

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// keyJoin holds the SQL that deletes an incremental snapshot's rows from a table, by a join with a temporary table of their keys.
type keyJoin struct {
	keys snapshot.Table // the columns of the temporary table
	// create is the statement that creates the temporary table. delete deletes the rows whose keys are in it.
	create, delete string
}

// keyJoinOf returns the keyJoin for t. temporary is the quoted name of the temporary table.
func keyJoinOf(t snapshot.Table, temporary string) keyJoin {
	keys := snapshot.Table{Create: t.Create}
	var names, equal []string
	for _, i := range t.Key {
		keys.Columns = append(keys.Columns, t.Columns[i])
		name := sqltext.Identifier(t.Columns[i].Name)
		value := "k." + name
		if _, hidden := t.MembersOf(t.Columns[i].Name); hidden || t.Columns[i].MayHideMembers() { // only their numbers may differ
			value = "CAST(" + value + " AS UNSIGNED)"
		}
		names, equal = append(names, name), append(equal, "t."+name+" = "+value)
	}
	return keyJoin{keys: keys, create: fmt.Sprintf(makeKeysSQL, temporary, strings.Join(names, ", "), t.ID().Quoted()),
		delete: fmt.Sprintf(deleteKeysSQL, temporary, t.ID().Quoted(), sqltext.Identifier(t.KeyName), strings.Join(equal, " AND "))}
}
