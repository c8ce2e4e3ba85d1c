// Package changes is the adapter for a server's binary log: which rows a range of transactions changed, the events as they are, and their
// replay into another server. The package must not decide what is backed up or restored.
package changes
