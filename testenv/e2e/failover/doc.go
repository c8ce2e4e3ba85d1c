// Package failover tests failover and switchover under writes, and that harmless faults promote nobody. It must not be imported: shared
// helpers belong in testenv/e2e.
package failover
