// Package requests has what all requests to the leading watcher share: who asks, the clock, the errors, and a Runner that commits
// commands and plans to the journal in the caller's name.
//
// It must not know any one request, and remembers nothing between two of them.
package requests
