// Package backup is the dump service: it schedules snapshots, binary log shipping, drills, pruning and automatic restores. Package snapshot
// takes and stores a snapshot. The package must not speak to MySQL or S3 except through its interfaces.
package backup
