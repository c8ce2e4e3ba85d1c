// Package sessions keeps what the sessions of the MySQL servers are doing, and ends one at a person's request. The package must not end a
// session by itself, nor open a connection to read them.
package sessions
