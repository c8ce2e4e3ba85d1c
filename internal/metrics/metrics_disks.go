package metrics

import "github.com/failoverd/failoverd/internal/api"

var (
	metricCannotStore = gauge("watcher_cannot_store", "1 while the watcher cannot store journal entries. The leader reports all watchers.",
		"watcher")
	metricWatcherFree = gauge("watcher_disk_free_bytes", "Free space for the watcher's data directory.", "watcher")
	metricWatcherSize = gauge("watcher_disk_size_bytes", "Size of the file system of the watcher's data directory.", "watcher")
	metricServerFree  = gauge("server_disk_free_bytes", "Free space for the server's data, binlog or relaylog; missing without a guard.",
		"product", "server", "holds")
	metricServerSize = gauge("server_disk_size_bytes", "Size of the file system of the server's data, binlog or relaylog.",
		"product", "server", "holds")
)

// collectDisks sets the metrics about the disks of watchers and servers. What is unknown has no sample.
func collectDisks(set sampleFunc, status api.Status) {
	for _, w := range status.Watchers {
		if w.Disk != nil || w.CannotStore != "" {
			set(metricCannotStore, boolValue(w.CannotStore != ""), w.ID)
		}
		if w.Disk != nil {
			set(metricWatcherFree, float64(w.Disk.FreeBytes), w.ID)
			set(metricWatcherSize, float64(w.Disk.SizeBytes), w.ID)
		}
	}
	for _, p := range status.Products {
		for _, s := range p.Servers {
			for _, d := range s.Disks {
				set(metricServerFree, float64(d.FreeBytes), p.Name, s.Name, string(d.Holds))
				set(metricServerSize, float64(d.SizeBytes), p.Name, s.Name, string(d.Holds))
			}
		}
	}
}
