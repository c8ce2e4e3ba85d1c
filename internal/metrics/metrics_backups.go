package metrics

import "github.com/failoverd/failoverd/internal/api"

var (
	metricDumpUp       = gauge("dump_service_up", "1 while the product's dump service reports.", "product")
	metricEvery        = gauge("snapshot_every_seconds", "How often a snapshot is due.", "product")
	metricSnapshotAge  = gauge("snapshot_age_seconds", "Age of the data in the newest whole snapshot in any store.", "product")
	metricSnapshotTook = gauge("snapshot_duration_seconds", "How long the newest snapshot took.", "product")
	metricStall        = gauge("snapshot_stall_seconds", "How long the dump slave's applier was stopped for the newest snapshot.",
		"product")
	metricSnapshotBytes = gauge("snapshot_bytes", "Bytes of rows in the newest snapshot.", "product")
	metricReadBytes     = gauge("snapshot_read_bytes", "Bytes that were read from the server for the newest snapshot.", "product")
	metricStoredBytes   = gauge("snapshot_stored_bytes", "Bytes that were written to the store for the newest snapshot.", "product")
	metricFailing       = gauge("snapshot_failing", "1 while the latest attempt to take a snapshot failed.", "product")
	metricStoreAge      = gauge("store_snapshot_age_seconds", "Age of the newest snapshot in a store.", "product", "store")
	metricStoreBehind   = gauge("store_behind_snapshots", "Snapshots that this store does not have yet.", "product", "store")
	metricStoreError    = gauge("store_unusable", "1 while a backup store cannot be used.", "product", "store")
	metricShipped       = gauge("shipped_lag_seconds", "Age of the newest binary log in the store: what losing all servers would lose.",
		"product", "store")
	metricShipFailing = gauge("ship_failing", "1 while the binary log does not get into the store.", "product", "store")
	metricRecovery    = gauge("recovery_point_seconds", "Age of the last moment that a restore would reach. Absent while that is unknown.",
		"product")
	metricRecoveryLimit = gauge("recovery_point_limit_seconds", "The age that the recovery point stays below while all is well.", "product")
	metricDrillAge      = gauge("drill_age_seconds", "Time since the last drill.", "product")
	metricDrillPassed   = gauge("drill_passed", "1 when the last drill restored the backup exactly.", "product")
	metricDrillTook     = gauge("drill_restore_seconds", "How long the restore of the last drill took.", "product")
)

// collectBackups sets the backup metrics of a product that has a dump service.
func collectBackups(set sampleFunc, p api.Product) {
	c := p.Backups
	if c == nil {
		return
	}
	seconds := func(ms int64) float64 { return float64(ms) / 1000 }
	set(metricDumpUp, boolValue(!c.Away), p.Name)
	set(metricEvery, seconds(c.EveryMs), p.Name)
	set(metricFailing, boolValue(c.Failing != ""), p.Name)
	point := c.RecoveryPoint()
	set(metricRecoveryLimit, seconds(point.LimitMs), p.Name)
	if point.Known() {
		set(metricRecovery, seconds(point.AgeMs), p.Name)
	}
	if n := c.Newest; n != nil {
		set(metricSnapshotAge, seconds(n.AgeMs), p.Name)
		set(metricSnapshotTook, seconds(n.TookMs), p.Name)
		set(metricStall, seconds(n.StallMs), p.Name)
		set(metricSnapshotBytes, float64(n.Bytes), p.Name)
		set(metricReadBytes, float64(n.ReadBytes), p.Name)
		set(metricStoredBytes, float64(n.StoredBytes), p.Name)
	}
	for _, s := range c.Stores {
		if s.AgeMs >= 0 {
			set(metricStoreAge, seconds(s.AgeMs), p.Name, s.Name)
		}
		set(metricStoreBehind, float64(s.Behind), p.Name, s.Name)
		set(metricStoreError, boolValue(s.Error != ""), p.Name, s.Name)
		set(metricShipFailing, boolValue(s.ShipError != ""), p.Name, s.Name)
		if s.ShippedMs >= 0 {
			set(metricShipped, seconds(s.ShippedMs), p.Name, s.Name)
		}
	}
	if d := c.Drill; d != nil {
		set(metricDrillAge, seconds(d.AgeMs), p.Name)
		set(metricDrillPassed, boolValue(d.Passed), p.Name)
		set(metricDrillTook, seconds(d.RestoreMs), p.Name)
	}
}
