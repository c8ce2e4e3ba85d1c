// Package upgrade tests rolling upgrades of failoverd and of MySQL under writes. It must not be imported: shared helpers belong in
// testenv/e2e.
package upgrade
