// Package cli is the kit that all commands are made with: streams, the connection to the watchers, tables, questions, waiting, help and
// exit codes. The commands are in the packages below it. cmd/failoverd joins them into one tree, and has the tests that run command lines.
//
// It must not know those packages, and decides nothing about servers or backups.
package cli
