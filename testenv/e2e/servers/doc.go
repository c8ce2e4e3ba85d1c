// Package servers tests the commands that adopt, add, examine, compare and remove MySQL servers. It must not be imported: shared helpers
// belong in testenv/e2e.
package servers
