// Package testenv is the real world for tests, the demo and the benchmarks: MySQL servers that are started, killed, frozen and cut off, and
// their networks. The package must not touch a server that it did not start.
//
// A Chain is four real mysqld processes in the seats master, candidate, slave and dump. They are children of
// the calling process and cannot outlive it, whatever way it ends (on Linux, by the parent-death signal).
package testenv
