// Package operator tests what operators see and decide: notifications, the panel, and a failover that loses data. It must not be imported:
// shared helpers belong in testenv/e2e.
package operator
