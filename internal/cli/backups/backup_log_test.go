package backups

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/search"
)

func TestUndoOfDroppedDatabaseRestoresOnlyRequestedTables(t *testing.T) {
	drop := search.Transaction{GTID: "u:7", Changes: []search.Change{{Kind: search.Drop, Database: "shop", Destroys: true}}}
	var l logFlags
	l.request.Repository, l.request.Timeline = &snapshot.Repository{Product: "p"}, 2
	command := func() string { return l.restoreCommand(drop.GTID, l.filter.Undo(drop), "MASTER:3306", "--replace") }
	assert.Equal(t, "failoverd backup restore p --database shop --before u:7 --timeline 2 --into MASTER:3306 --replace", command())
	l.tables = []string{"shop.my orders", "crm.leads"}
	require.NoError(t, l.parse(time.Now()))
	assert.Contains(t, command(), "restore p --table 'shop.my orders' --before u:7 ")
}
