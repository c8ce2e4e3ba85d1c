package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// ReinitRequest is sent by the host of a server whose data is beyond repair. Its certificate names the server.
type ReinitRequest struct {
	// Product is needed only if several products have a server of that name.
	Product        string           `json:"product,omitempty"`
	Old            topology.Remains `json:"old,omitzero"`
	AcceptDataLoss bool             `json:"acceptDataLoss,omitempty"`
}

// ReinitReply lets a host make a new data directory.
type ReinitReply struct {
	Product string `json:"product"`
	Server  string `json:"server"`
	// Begun is true if the server runs on a new data directory already, and only has to join. The other members are then empty.
	Begun bool `json:"begun,omitempty"`
	// Errant is what only the old files hold. Risks are the objections that acceptDataLoss has overridden.
	Errant gtidset.Set `json:"errant,omitzero"`
	Risks  []string    `json:"risks,omitempty"`
	// Master is how the master is configured.
	Master   Profile        `json:"master,omitzero"`
	Accounts HashedAccounts `json:"accounts,omitzero"`
}

// HashedAccounts are the accounts that the watchers need at an empty server.
type HashedAccounts struct {
	Probe       HashedAccount `json:"probe"`
	Control     HashedAccount `json:"control"`
	Replication HashedAccount `json:"replication"`
}

// HashedAccount is an account with a salted hash of its password, such as each server of the product has on disk.
type HashedAccount struct {
	User string `json:"user"`
	Hash []byte `json:"hash"`
}

// CheckReinit asks whether the data of the caller's stopped server may be replaced. It changes nothing.
func (c *Client) CheckReinit(ctx context.Context, ask ReinitRequest) (ReinitReply, error) {
	return call[ReinitReply](ctx, c, "/v1/reinit", ask, false)
}

// JoinAfterReinit has the caller's empty server cloned, and says how far that is. Repeat it until the server is admitted or blocked.
func (c *Client) JoinAfterReinit(ctx context.Context, ask ReinitRequest) (Admission, error) {
	return call[Admission](ctx, c, "/v1/reinit/join", ask, false)
}
