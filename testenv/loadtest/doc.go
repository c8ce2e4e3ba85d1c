// Package loadtest has the two real servers and the handmade snapshots that the tests of mysql/load and mysql/undo use. It must import
// neither of them.
package loadtest
