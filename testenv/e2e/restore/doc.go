// Package restore tests restores from an object store: into a server of the chain, and of backups that earlier releases took. It must not
// be imported: shared helpers belong in testenv/e2e.
package restore
