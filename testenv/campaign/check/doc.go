// Package check judges the history of a fault campaign's run: what clients were told, compared with what the final master has and with
// which server was the master at which time. It is pure; the caller provides the history. It must not ask a server or a watcher.
package check
