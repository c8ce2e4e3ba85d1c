// Package api has the wire types of the watchers' HTTP API and the Client for it. Package api/server serves the routes. The package must
// not import the server or a store, for every client links it.
//
// All bodies are JSON. Members may be added within v1, but none is renamed or changes its meaning. A request with an
// unknown member is refused.
//
// A request that returns a PlanReply waits up to three seconds for a running automatic repair. If any other plan is
// open, the request is refused with the code stale.
//
// Any watcher may be asked. One that is not the leader answers with 307 and the leader's address. If there is no
// leader, it answers reads from its own state (as it does with local=1) and refuses changes with the code no-quorum.
package api
