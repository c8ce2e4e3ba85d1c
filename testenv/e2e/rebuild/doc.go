// Package rebuild tests how a server with errant transactions returns to the chain, by a clone or by a rewind. It must not be imported:
// shared helpers belong in testenv/e2e.
package rebuild
