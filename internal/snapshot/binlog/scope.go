package binlog

import (
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Scope names the databases, tables and accounts whose changes are looked for in the binary log.
type Scope struct {
	// Databases includes all objects in these databases, also those created later.
	Databases []string
	// Tables may also name triggers.
	Tables []snapshot.TableID
	// Users are the names of accounts, without their hosts.
	Users []string
}

// Omit names what a replay leaves out. The server gets an empty transaction for each omitted statement, so that it still has the GTID.
type Omit struct {
	Accounts, Events bool
	// AllButRowsOf, if not empty, replays only the row changes of these tables, and omits all DDL.
	AllButRowsOf []snapshot.TableID
	// Filled, if not nil, selects the tables whose row changes are replayed. It omits no DDL.
	Filled func(snapshot.TableID) bool
}

// HasRowsOf reports whether the row changes of a table are replayed.
func (o Omit) HasRowsOf(id snapshot.TableID) bool {
	return (len(o.AllButRowsOf) == 0 || slices.Contains(o.AllButRowsOf, id)) && (o.Filled == nil || o.Filled(id))
}

// Dependency says that the rows of any of Tables may come from the tables On, or depend on them.
type Dependency struct{ Tables, On []snapshot.TableID }
