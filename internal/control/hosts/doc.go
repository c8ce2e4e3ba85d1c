// Package hosts decides who belongs to the installation, and which secrets they get: tokens, enrollment, the removal and replacement
// of hosts, copies of a host, certificates and their revocation, panel sessions, and MySQL's passwords and keys.
//
// It must not write the inventory itself: it asks Products, which holds the inventory's lock. It knows no HTTP, and reads no files.
package hosts
