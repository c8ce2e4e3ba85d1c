package topology

import "time"

// Cut marks where the history of earlier epochs ends: the GTIDs that the new master had executed when it became writable. Anything beyond
// that in an earlier epoch is diverged: no server of the chain has it, or it is errant there.
type Cut struct {
	// Epoch is the one that began.
	Epoch uint64 `json:"epoch"`
	// Server and UUID are the new master's.
	Server string `json:"server"`
	UUID   string `json:"uuid"`
	// From is the UUID of the master before it, where that is known. The journal does not hold it.
	From string `json:"from,omitempty"`
	// GTIDs are what it had executed.
	GTIDs GTIDSet `json:"gtids"`
	// At is when that was noted, by the leader's clock.
	At time.Time `json:"at"`
}
