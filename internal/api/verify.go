package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/verify"
)

// VerifyRequest asks for a comparison of the replicas' data with the master's.
type VerifyRequest struct {
	// Load is the percentage of the time that the comparison may spend reading the master. 0 means 50.
	Load int `json:"load,omitempty"`
	// Timeout is how long a lagging replica or a busy table is waited for, a minute when 0.
	Timeout topology.Duration `json:"timeout,omitempty"`
	// Tables limits the comparison to these tables with their triggers and foreign keys, and to views, routines and events of these names.
	Tables []verify.Name `json:"tables,omitempty"`
	// Definitions limits it to all routines, events, triggers, views, foreign keys and accounts, beside Tables.
	Definitions bool `json:"definitions,omitempty"`
}

// VerifyState has the running data comparison of a product and the latest finished one. Each is nil when there is none.
type VerifyState struct {
	Running *verify.Running `json:"running,omitempty"`
	// Started is true when this request started the running comparison.
	Started bool                  `json:"started,omitempty"`
	Last    *journal.Verification `json:"last,omitempty"`
	// Part is the latest limited comparison since Last, which has its findings too.
	Part *journal.Verification `json:"part,omitempty"`
	// Result is the outcome of Last for all replicas together. It is unknown if Last is nil.
	Result journal.Equality `json:"result"`
	// Withheld is true if the findings come without keys, details and repairs, because the caller is a viewer.
	Withheld bool `json:"withheld,omitempty"`
}

// Verify starts a background comparison of the replicas' data with the master's, unless one is running. Either way it returns the state.
func (c *Client) Verify(ctx context.Context, product string, ask VerifyRequest) (VerifyState, error) {
	return call[VerifyState](ctx, c, productPath(product, "verify"), ask, true)
}

// Verification returns the progress of the running data comparison, and the latest result.
func (c *Client) Verification(ctx context.Context, product string) (VerifyState, error) {
	return get[VerifyState](ctx, c, productPath(product, "verify"), nil)
}

// CancelVerify stops the product's running data comparison. It fails with Refused if none is running.
func (c *Client) CancelVerify(ctx context.Context, product string) error {
	return c.delete(ctx, productPath(product, "verify"))
}
