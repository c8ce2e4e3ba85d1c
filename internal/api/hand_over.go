package api

import "context"

// HandOverRequest tells the leader that a mysqld is about to be stopped.
type HandOverRequest struct {
	// UUID is the server_uuid of the MySQL server.
	UUID string `json:"uuid"`
}

// HandOverReply tells a server that is about to stop whether it is still the master or an acker. It may stop after any reply.
type HandOverReply struct {
	Product string `json:"product,omitempty"`
	Server  string `json:"server,omitempty"`
	// Done describes the plans that were carried out for this stop.
	Done []string `json:"done,omitempty"`
	// Free is true if the server is now neither the master nor an acker. Otherwise Why has the reason.
	Free bool   `json:"free"`
	Why  string `json:"why,omitempty"`
}

// HandOver asks the leader to move a stopping server's role (master or acker) to another server, and waits. It is safe to retry.
func (c *Client) HandOver(ctx context.Context, ask HandOverRequest) (HandOverReply, error) {
	return call[HandOverReply](ctx, c, "/v1/hand-over", ask, false)
}
