// Package rewind takes back what a killed master holds and nobody acknowledged: it cuts the end of the binary log off before the server
// starts, and the server's own recovery then rolls those transactions back. It works on the files of a server that does not run. The
// package must not cut a log on its own judgement of the chain: the watchers decide.
package rewind
