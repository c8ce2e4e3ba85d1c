// Package replace restores selected tables or databases into a server in use. It fills work tables through load.Partial,
// plans how they take the place of the live ones, and carries that plan out so that replicas follow and the next attempt can complete it.
// It must not change a global setting, write past the binary log, or write to a server that is not a master.
package replace
