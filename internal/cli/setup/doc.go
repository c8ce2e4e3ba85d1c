// Package setup has the commands that set up hosts and what they need: tokens, certificates, keys, stores and receivers.
//
// It parses, asks and prints. It must not plan the set-up of a host: app/enroll does that.
package setup
