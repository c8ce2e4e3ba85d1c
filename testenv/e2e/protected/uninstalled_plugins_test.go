package protected

import (
	"testing"
	"time"

	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestAutoModeKeepsReplicationRunningIfSemiSyncPluginsAreMissing(t *testing.T) {
	o := two()
	o.Observe = true
	d := borrow(t, o)
	e2e.Spend(d.Stage)
	d.SQL(d.Master, "SET GLOBAL rpl_semi_sync_source_enabled = OFF")
	d.WhileStopped(d.Candidate, "IO_THREAD", "SET GLOBAL rpl_semi_sync_replica_enabled = OFF")
	d.AwaitValue(d.Master, "SELECT VARIABLE_VALUE FROM performance_schema.global_status "+
		"WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_clients'", "0")
	for _, s := range d.Chain.Servers {
		d.SQL(s, "SET GLOBAL super_read_only = OFF", "UNINSTALL PLUGIN rpl_semi_sync_replica", "UNINSTALL PLUGIN rpl_semi_sync_source",
			"SET GLOBAL super_read_only = @@read_only")
	}

	out, _ := d.Try("mode", d.Product, "auto", "--yes") // a refusal is right too
	t.Log(out)

	d.WritesFlowFor(3 * time.Second)
	d.GetsAllWrites(d.Candidate)
	d.Await("the product is not protected", e2e.Unprotected)
}
