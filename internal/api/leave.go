package api

import "context"

// LeaveRequest tells the leader that failoverd is being taken off a host.
type LeaveRequest struct {
	// UUID is the server_uuid of the host's MySQL server. If it is empty, the caller is a watcher that stops for good.
	UUID   string `json:"uuid,omitempty"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// LeaveReply lists the products that the watchers stop managing because a host leaves.
type LeaveReply struct {
	// Released are the products that are set to mode observe, and whose semi-sync is switched off.
	Released []string `json:"released,omitempty"`
	// Server is the name of the server with the request's UUID, and Master is the name of its master. Both are empty for an unknown UUID.
	Server string `json:"server,omitempty"`
	Master string `json:"master,omitempty"`
	// TakenOut is true if the server goes out of rotation, and its product goes on without it.
	TakenOut bool `json:"takenOut,omitempty"`
	// HasPeer is true if the server's product also runs at another site, and Standby if this site may not write.
	HasPeer bool `json:"hasPeer,omitempty"`
	Standby bool `json:"standby,omitempty"`
}

// Leave asks the leader to stop managing the products that depend on a leaving host, and waits for the result. It is safe to retry.
func (c *Client) Leave(ctx context.Context, ask LeaveRequest) (LeaveReply, error) {
	return call[LeaveReply](ctx, c, "/v1/leave", ask, false)
}
