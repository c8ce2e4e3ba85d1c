package protected

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// An import goes to the slave by mistake, and after the rebuild to the master. It takes the same pages both times. The crash comes while
// they are only in the buffer pool, and the old doublewrite files have them with a higher LSN.
func TestRebuiltServerHasTheMastersRowsAfterACrash(t *testing.T) {
	d := borrow(t, guardedThree())
	const rows = "SELECT CONCAT(COUNT(*), ' rows, ', SUM(v LIKE 'right%'), ' right, sum ', SUM(CRC32(v))) FROM shop.imported"
	insert := func(from, to int, text string) string {
		return fmt.Sprintf("INSERT /*+ SET_VAR(cte_max_recursion_depth = 99999) */ INTO shop.imported WITH RECURSIVE n (i) AS "+
			"(SELECT %d UNION ALL SELECT i + 1 FROM n WHERE i < %d) SELECT i, RPAD('%s', 1000, '.') FROM n", from, to, text)
	}
	flush := []string{"FLUSH TABLES shop.imported FOR EXPORT", "UNLOCK TABLES"}
	d.SQL(d.Master, "CREATE TABLE shop.imported (id INT PRIMARY KEY, v TEXT)", insert(1, 5000, "base"))
	d.WritesFlow()
	d.GetsAllWrites(d.Slave)
	d.SQL(d.Master, flush...)
	d.SQL(d.Candidate, flush...)
	d.rebuildSlaveAfter(slices.Concat([]string{"SET sql_log_bin = OFF", "UPDATE shop.imported SET v = RPAD('base', 1000, '-')"}, flush,
		[]string{insert(5001, 13000, "stray")}, flush, []string{"SET sql_log_bin = ON"})...)
	d.SQL(d.Master, insert(5001, 13000, "right"))
	d.AwaitValue(d.Slave, rows, d.Value(d.Master, rows))

	d.Slave.Kill()
	d.Do(d.Slave.Start)

	assert.Equal(t, d.Value(d.Master, rows), d.Value(d.Slave, rows))
	d.Recovers()
	d.SQL(d.Master, "DROP TABLE shop.imported")
}

func TestServerClonedWithoutTheDropInIsDoubtedAfterACrashOnly(t *testing.T) {
	d := shared(t)
	d.Slave.WithoutDropIn.Store(true)
	d.rebuildSlaveAfter()
	d.Slave.WithoutDropIn.Store(false)
	d.Do(d.Slave.Stop)
	d.Recovers()

	d.Slave.Kill()
	d.Do(d.Slave.Start)

	d.Await("status advises a comparison", func(p api.Product) bool { return p.Summary.Do.Command == "failoverd verify "+d.Product })
	d.StatusPrints("doublewrite files")
	d.Run("verify", d.Product)
	d.Do(d.Slave.Stop) // the error log still has the crash
	d.Recovers()

	d.rebuildSlaveAfter() // with the drop-in, which ends the matter
	d.Slave.Kill()
	d.Recovers()
}

// rebuildSlaveAfter has root run these statements at the slave, and write an errant row there. It returns when the slave is back.
func (d *deployment) rebuildSlaveAfter(statements ...string) {
	d.T.Helper()
	before := d.Value(d.Slave, e2e.LastClone)
	d.SQL(d.Slave, slices.Concat([]string{"SET GLOBAL super_read_only = OFF"}, statements,
		[]string{e2e.InsertSQL("errant"), "SET GLOBAL super_read_only = ON"})...)
	d.AwaitValue(d.Slave, "SELECT ("+e2e.LastClone+") <> '"+before+"' AND STATE = 'Completed' FROM performance_schema.clone_status", "1")
	d.Recovers()
}
