// Package follow tests that web servers and clients of the proxy move to a new master. It must not be imported: shared helpers belong in
// testenv/e2e.
package follow
