package binlog

import "github.com/failoverd/failoverd/internal/snapshot"

// Scope names the databases, tables and accounts whose changes are looked for in the binary log.
type Scope struct {
	// Databases count with everything in them, also with what is created later.
	Databases []string
	// Tables may also name triggers.
	Tables []snapshot.TableID
	// Users are the names of accounts, without their hosts.
	Users []string
}

// Omit names what a replay leaves out. The server gets an empty transaction for each such statement, and so its GTID.
type Omit struct {
	Accounts, Events bool
	// AllButRowsOf, unless it is empty, leaves out every definition, and the rows of all other tables.
	AllButRowsOf []snapshot.TableID
}
