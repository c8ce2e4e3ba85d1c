package replace

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// tableOfTrigger returns the table that a trigger is on.
func tableOfTrigger(o snapshot.Object) (snapshot.TableID, error) {
	_, table, found := sqltext.TriggerNames(o.Create)
	if !found {
		return snapshot.TableID{}, fmt.Errorf("trigger %s.%s is not laid out as SHOW CREATE TRIGGER does", o.Database, o.Name)
	}
	return snapshot.TableID{Database: o.Database, Name: table.Name()}, nil
}

// triggerAs returns a trigger with another name, on another table. o must be a trigger whose name and table can be parsed.
func triggerAs(o snapshot.Object, name string, table snapshot.TableID) snapshot.Object {
	was, on, _ := sqltext.TriggerNames(o.Create)
	o.Database, o.Name = table.Database, name
	o.Create = o.Create[:was.At] + sqltext.Identifier(name) + o.Create[was.End():on.At] + sqltext.Identifier(table.Name) + o.Create[on.End():]
	return o
}
