// Package binlogs purges the binary logs that nobody needs any more: at a person's request, and when a disk gets low. The package must not
// purge a transaction that a server, a connected reader, the peer or the backups may lack.
package binlogs
