// Package promote plans how a chain gets to its next shape: which steps, in which order, or why not. It also decides whether an open
// plan goes on, and rehearses the loss of each host.
//
// It must have no effects: it takes no context, reads no clock and calls no server. Package promote/reach executes the steps.
package promote
