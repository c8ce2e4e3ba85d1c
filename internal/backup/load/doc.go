// Package load is the adapter that makes an empty MySQL server hold what a snapshot says: schema, rows, accounts and the set of executed
// transactions. Script writes the same load as SQL files. It must not decide what becomes of a table in use: package replace does that.
package load
