// Package webservers keeps what the leader knows of the web servers: which config each uses or refuses, how fast they moved to a new
// master, and whether they are ready for a switchover.
//
// All of it is in memory, and no safety guarantee may depend on it. It makes no plan, and commits only lines of the history.
package webservers
