// Package take takes one backup of a server and writes it to one store: all rows, those that changed since the parent snapshot, or the
// files of a clone. It must not delete from a store, decide when a backup is due, or talk to MySQL except through interfaces.
package take
