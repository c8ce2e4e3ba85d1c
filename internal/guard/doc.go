// Package guard runs beside a mysqld. It kills or restarts it on the watchers' order, syncs its relay log, and reports its disks. It must
// not kill a server on its own judgement of the chain: the watchers decide.
package guard
