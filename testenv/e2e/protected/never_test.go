package protected

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestServerWithPromoteNeverBecomesNeitherAckerNorMaster(t *testing.T) {
	d := shared(t)
	const never = ", promote: never"
	far := d.slave
	d.editInventory("{name: "+far.Name, "{name: "+far.Name+never)
	await := func(what string, wanted func(api.Product) bool) {
		t.Helper()
		d.await(what, func(p api.Product) bool {
			require.NotContains(t, p.Ackers, far.Name)
			require.NotEqual(t, far.Name, d.seated(p, topology.Master).Name)
			require.Equal(t, "0 1", d.value(far, "SELECT CONCAT(@@rpl_semi_sync_replica_enabled, ' ', @@super_read_only)"))
			return wanted(p)
		})
	}
	d.refuses("promote: never", "switchover", d.Product, "--to", far.Name, "--yes")
	d.refuses("promote: never", "raise", d.Product, far.Name, "--yes")

	d.candidate.Kill()
	d.dump.Kill()
	await("commits wait, with only that server left", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleCommitsStalled })
	d.statusPrints("promote: never")

	d.master.Kill()
	await("nobody can be promoted", d.decided)

	d.do(d.candidate.Start)
	d.do(d.dump.Start)
	d.do(d.master.Start) // an acker that restarted needs it
	await("the chain is whole", func(p api.Product) bool {
		return settled(p) && serversReady(p) && p.Verdict.Rule != topology.RuleServerMissing
	})
	last := d.masterNow()
	last.Kill()
	await("another server is promoted", func(p api.Product) bool { return d.seated(p, topology.Master) != last && settled(p) })
	d.nothingIsLost()
	d.editInventory(never, "")
	d.recovers()
}
