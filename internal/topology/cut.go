package topology

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Cut marks where the history of earlier masters ends: at the GTIDs that a new master had executed when it became writable. Transactions of
// earlier masters beyond that have diverged: no server of the chain has them, or they are errant there.
type Cut struct {
	// Epoch is the epoch that began with the new master.
	Epoch uint64 `json:"epoch"`
	// Server and UUID identify the new master. UUID is empty where a site rejoined its peer, for that master commits nothing.
	Server string `json:"server"`
	UUID   string `json:"uuid"`
	// From is the UUID of the previous master, if known. The journal stores it only for a rejoin.
	From string `json:"from,omitempty"`
	// Own has the UUIDs of this site's servers, if the product has a peer. Only their history ends here: the peer's may go on at any time.
	Own []string `json:"own,omitempty"`
	// GTIDs are the transactions that the new master had executed.
	GTIDs gtidset.Set `json:"gtids"`
	// At is when they were recorded, by the leader's clock.
	At time.Time `json:"at"`
}
