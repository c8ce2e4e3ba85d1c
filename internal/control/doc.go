// Package control decides on the requests that reach the leading watcher: those of people, guards, dump services and web
// servers. It turns a request into a plan or a command for the journal, and remembers what these clients reported.
// Below it, hosts decides who belongs to the installation, webservers tracks the web servers, and requests has what all three share.
//
// It starts nothing at a server by itself: that is the controller's job (package watcher). It knows no HTTP, and time
// comes from a Clock, so that the simulator runs the same code as "failoverd serve".
package control
