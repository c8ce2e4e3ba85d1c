// Package scratch starts MySQL servers that a snapshot is restored into: one that is to stay, in a directory, or one for a drill, which
// goes with it. The package must not choose the backup: package restore does.
package scratch
