// Package watchers tests watcher processes: quorum, the watchdog, health checks, new keys, and the data of earlier releases. It must not be
// imported: shared helpers belong in testenv/e2e.
package watchers
