// Package backups has the commands below "failoverd backup". Other commands restore through ServerRestore and InitBackup.
//
// It parses and prints. It must not decide what is kept or restored: snapshot and app/dump do that.
package backups
