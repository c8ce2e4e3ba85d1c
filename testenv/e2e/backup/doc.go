// Package backup tests the dump service: drills, kills and a failover during a backup, and point-in-time recovery. It must not be imported:
// shared helpers belong in testenv/e2e.
package backup
