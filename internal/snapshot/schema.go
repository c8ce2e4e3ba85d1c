package snapshot

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
)

// Schema holds all of a server except its rows: settings, databases, tables, other objects and accounts.
type Schema struct {
	// Settings are the server variables on which the meaning of the rest depends
	// (character_set_server, collation_server, lower_case_table_names, sql_mode, …).
	Settings  map[string]string `json:"settings"`
	Databases []Database        `json:"databases"`
	Tables    []Table           `json:"tables"`
	// Objects are views, routines, triggers and events, in the order of their kinds.
	Objects  []Object  `json:"objects"`
	Accounts []Account `json:"accounts"`
	// Parts and TimeZones, the names that it knows, are not in snapshots of before 2026-12-18.
	Parts     []Part   `json:"parts,omitempty"`
	TimeZones []string `json:"timeZones,omitempty"`
	// LeftOut are the tables that the server has and the snapshot lacks: unreadable ones, and those that people made in the
	// databases mysql and sys. A replay skips their changes.
	LeftOut []TableID `json:"leftOut,omitempty"`
	// Prepared are the XA transactions that were prepared and not ended. The snapshot lacks their rows and has their GTIDs,
	// so that a replay on it cannot commit them.
	Prepared []string `json:"prepared,omitempty"`
}

// Part is an object of a server other than a database or an account: a plugin, a component, a loadable function, a
// server that FEDERATED tables refer to.
type Part struct {
	Kind string `json:"kind"` // in words, such as "authentication plugin"
	Name string `json:"name"`
	// Create is the statement that makes it. That of a server may hold a password.
	Create string `json:"create"`
}

// Database is a database, "schema" in MySQL's words.
type Database struct {
	Name   string `json:"name"`
	Create string `json:"create"` // as SHOW CREATE DATABASE prints it
}

// Table is a base table.
type Table struct {
	Database string `json:"database"`
	Name     string `json:"name"`
	Engine   string `json:"engine"`
	Create   string `json:"create"` // as SHOW CREATE TABLE prints it, invisible keys and columns included
	// Columns are those whose values are stored: all but the generated ones, in order.
	Columns []Column `json:"columns"`
	// Key are the places in Columns of the primary key, or of a unique key without
	// NULLs; empty for a table without either.
	Key []int `json:"key,omitempty"`
	// KeyName is the name of that index.
	KeyName string `json:"keyName,omitempty"`
	// AutoIncrement is the next value, 0 without one: it is in no row.
	AutoIncrement uint64 `json:"autoIncrement,omitempty"`
	// Proof is the Fingerprint of Create, as the server sent it, and of what
	// information_schema says of columns and checks. A drill compares it; empty in older snapshots.
	Proof      string      `json:"proof,omitempty"`
	Histograms []Histogram `json:"histograms,omitempty"`
	// Members has an entry for each column whose members Create may not show exactly. Snapshots up to 0.3.0 have none.
	Members []Members `json:"members,omitempty"`
}

// Histogram records the ANALYZE TABLE options of a column's histogram. A restore computes the histogram again.
type Histogram struct {
	Column     string `json:"column"`
	Buckets    int    `json:"buckets"`
	AutoUpdate bool   `json:"autoUpdate,omitempty"`
}

// ID names the table within its server.
func (t Table) ID() TableID { return TableID{t.Database, t.Name} }

// Wires returns the binary protocol type of each column.
func (t Table) Wires() []Wire {
	wires := make([]Wire, len(t.Columns))
	for i, c := range t.Columns {
		wires[i] = c.Wire
	}
	return wires
}

// Seekable reports whether the table can be read in key ranges: it has a key, and all key columns are integers.
func (t Table) Seekable() bool {
	for _, i := range t.Key {
		if !t.Columns[i].Wire.Integer() || t.Columns[i].Kind != "" {
			return false
		}
	}
	return len(t.Key) > 0
}

// TableID names a table within its server.
type TableID struct {
	Database string `json:"database"`
	Name     string `json:"name"`
}

func (t TableID) String() string { return t.Database + "." + t.Name }

// Lower returns the name in lower case, as a server with lower_case_table_names=1 keeps it.
func (t TableID) Lower() TableID {
	return TableID{strings.ToLower(t.Database), strings.ToLower(t.Name)}
}

// Column is a column whose values are stored.
type Column struct {
	Name string `json:"name"`
	// Type is as information_schema.COLUMNS.COLUMN_TYPE has it.
	Type     string `json:"type"`
	Wire     Wire   `json:"wire"`
	Unsigned bool   `json:"unsigned,omitempty"`
	// Kind says what the values in a row stand for where the type does not: "enum"
	// and "set" are read as their numbers (LONGLONG unsigned), so that the error
	// value of an ENUM is told from an empty string; "json" is its text in utf8mb4;
	// "bit", "geometry" and "vector" are bytes. Empty for all others.
	Kind string `json:"kind,omitempty"`
	// Typed says that the text of a JSON document may be followed by the types of its values (package jsondoc). Older
	// snapshots have the text alone.
	Typed bool `json:"typed,omitempty"`
	// Charset is that of a character column, empty for others.
	Charset string `json:"charset,omitempty"`
}

// Object is a view, routine, trigger or event.
type Object struct {
	Kind     string `json:"kind"` // view, function, procedure, trigger or event
	Database string `json:"database"`
	Name     string `json:"name"`
	// Create is the statement with its definer, in the bytes that the server keeps: those
	// of Charset, which the session that runs it has as its character_set_client.
	Create string `json:"create"`
	// What was in force when it was made: part of its meaning.
	SQLMode           string `json:"sqlMode,omitempty"`
	Charset           string `json:"charset,omitempty"`           // character_set_client
	Collation         string `json:"collation,omitempty"`         // collation_connection
	DatabaseCollation string `json:"databaseCollation,omitempty"` // of its database
	TimeZone          string `json:"timeZone,omitempty"`          // of an event
	// Asleep says of an event that it is disabled here because it came by replication, as
	// its Create says. A replica does not know whether it is enabled where it comes from.
	Asleep bool `json:"asleep,omitempty"`
	// AtMaster is what an event that is Asleep is at the master: EventEnabled, EventDisabled
	// or EventUnknown. Snapshots that do not say so have it empty, and such an event is enabled.
	AtMaster string `json:"atMaster,omitempty"`
	// Proof is the Fingerprint of Create, as the server sent it; empty for events, whose
	// status a restore changes, and in older snapshots.
	Proof string `json:"proof,omitempty"`
}

// What an event is at the master, see Object.AtMaster.
const (
	EventEnabled  = "enabled"
	EventDisabled = "disabled"
	EventUnknown  = "unknown"
)

// Fingerprint returns a short hash of the exact bytes of texts. It is computed where a definition is read, before storing or restoring
// could change it.
func Fingerprint(texts ...string) string {
	h := sha256.New()
	for _, text := range texts {
		fmt.Fprintf(h, "%d ", len(text))
		io.WriteString(h, text)
	}
	return hex.EncodeToString(h.Sum(nil)[:12])
}

// Account is a user or a role. Grants name others, so all accounts are created first.
type Account struct {
	User string `json:"user"`
	Host string `json:"host"`
	// Create is CREATE USER with the password's hash: a secret, see Manifest.
	Create string   `json:"create"`
	Grants []string `json:"grants"` // roles and PROXY included
	// DefaultRole is the statement that sets its default roles, empty without any.
	DefaultRole string `json:"defaultRole,omitempty"`
	// SecondPassword is the hash, in hexadecimal, of the one that ALTER USER … RETAIN
	// CURRENT PASSWORD keeps: a secret, and not in Create.
	SecondPassword string `json:"secondPassword,omitempty"`
}
