package hosts

import (
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

const detach = "failoverd leave --yes --cut-clients --copy"

// copiesChangeNothing boots copies of the master, the acker and the dump host beside their originals.
func copiesChangeNothing(t *trial) {
	t.setUpAsThePageSays()
	t.createShop(t.db(1))
	t.awaitHealthy()
	originals, copies := []*Host{t.db(1), t.db(2), t.db(4)}, []*Host{}
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error { return h.PowerOff(t.Context()) }))
	for _, h := range originals {
		copied, err := h.Copy(t.Context())
		require.NoError(t, err)
		copies = append(copies, copied)
	}
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error { return h.Boot(t.Context()) }))
	before := t.awaitHealthy()
	require.Equal(t, "db1 db2", nameIn(before, topology.Master)+" "+nameIn(before, topology.Candidate))
	t.app = startApplication(t.site, proxy)
	t.awaitWrites()
	t.awaitHealthy()
	t.mark()
	const receiver = "SELECT THREAD_ID FROM performance_schema.replication_connection_status"
	receiving := t.sql(t.db(2), receiver)

	for i, copied := range copies {
		original := originals[i]
		t.bootCopy(original, copied)
		t.run(copied, "systemctl restart mysql")
		assert.NotContains(t, t.sql(copied, "SELECT SERVICE_STATE FROM performance_schema.replication_connection_status"), "ON")
		t.refused(copied, "failoverd leave --yes --cut-clients", "is a copy of "+original.Name)
		t.refused(original, detach, "take this machine for the original")
		t.assertOriginalStaysUnasked(original)
		said, _ := t.try(copied, "failoverd tls refresh")
		assert.Contains(t, oneLine(said), "is a copy of "+original.Name)
		if original == t.db(4) {
			t.assertCopyTakesNoBackups(original, copied)
		} else {
			assert.Empty(t, t.run(copied, "ss -Hltn 'sport = :7481'"), "the copy's watcher stays out of Raft")
		}
		require.NoError(t, copied.ShutDown(t.Context()))
		assert.True(t, t.product().Protected, "after the enrolled copy of %s was powered off", original.Name)
		t.bootCopy(original, copied)
		if original == t.db(2) {
			require.NoError(t, t.site.Subnet.Unplug(t.Context(), copied.Name))
			t.refused(copied, detach, "--copy --unconfirmed")
			t.refused(copied, "failoverd leave --yes --unconfirmed", "needs --copy")
			t.run(copied, detach+" --unconfirmed")
		} else {
			t.Log(t.run(copied, detach))
		}
		assert.NotEqual(t, t.sql(original, "SELECT @@server_uuid"), t.sql(copied, "SELECT @@server_uuid"))
		assert.Equal(t, "0", t.sql(copied, "SHOW REPLICA STATUS; SELECT @@read_only"))
		require.NoError(t, copied.ShutDown(t.Context()))
	}

	assert.Equal(t, before.Epoch, t.awaitHealthy().Epoch)
	assert.Equal(t, receiving, t.sql(t.db(2), receiver), "the acker has kept its connection")
	for _, e := range t.history() {
		assert.Zero(t, e.Plan, "%+v", e)
	}
	t.snapshotNow()
	t.assertNoClientError()
	t.run(t.db(1), `grep -zx "BOOT_ID=$(tr -d - </proc/sys/kernel/random/boot_id)" `+
		`/proc/$(systemctl show -P MainPID failoverd-watcher)/environ`)
}

// assertOriginalStaysUnasked runs the command for copies on an original, where it finds no list of watchers to ask.
func (t *trial) assertOriginalStaysUnasked(original *Host) {
	const unasked = `unshare --mount sh -c 'mount --bind /dev/null /etc/failoverd/watchers && exec "$@"' sh `
	t.refused(original, unasked+detach, "no watcher confirms")
	t.refused(original, unasked+detach+" --unconfirmed", "so it is no copy")
}

// bootCopy returns when the copy has started, and the status names it.
func (t *trial) bootCopy(original, copied *Host) {
	require.NoError(t, copied.Boot(t.Context()))
	require.NoError(t, copied.AwaitStarted(t.Context()))
	t.awaitAt(t.desk(), "the address of the copy", func(p api.Product) bool {
		return slices.ContainsFunc(p.Problems().Of(summary.HostCopied), func(one summary.Problem) bool {
			return one.Subject == original.Name+"@"+copied.Address && one.Level == summary.AtRisk
		})
	})
}

// assertCopyTakesNoBackups stops the real dump service for longer than the leader keeps its place.
func (t *trial) assertCopyTakesNoBackups(original, copied *Host) {
	t.run(original, "systemctl stop failoverd-dump")
	t.awaitAt(t.desk(), "a silent dump service", func(p api.Product) bool {
		return p.Backups != nil && p.Backups.Away && p.Backups.SilentMs > 12_000
	})
	t.run(original, "systemctl start failoverd-dump")
	t.snapshotNow()
	said, err := t.try(copied, "failoverd backup run --once")
	assert.Error(t, err)
	assert.Contains(t, oneLine(said), "is a copy of "+original.Name)
	said = t.run(copied, "journalctl _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID failoverd-dump)")
	assert.NotContains(t, said, "snapshot begun")
}
