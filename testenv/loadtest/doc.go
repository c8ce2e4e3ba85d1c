// Package loadtest has the two real servers and the handmade snapshots that the tests of backup/load and backup/replace use. It must import
// neither of them.
package loadtest
