package journal

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// VerifyCheckpoint is how far a running comparison has come without finding a difference. The next leader continues it there.
type VerifyCheckpoint struct {
	Product string    `json:"product"`
	Epoch   uint64    `json:"epoch"`
	Began   time.Time `json:"began"`
	// Actor, Load and Timeout are those of the request.
	Actor   string            `json:"actor"`
	Load    int               `json:"load"`
	Timeout topology.Duration `json:"timeout"`
	// All tables before this one are compared, and its rows up to the key After, which has an SQL literal for each column.
	Database string   `json:"database"`
	Table    string   `json:"table"`
	After    []string `json:"after,omitempty"`
	Tables   int      `json:"tables"`
	Rows     int64    `json:"rows"`
	// Replicas has the results for the earlier tables. Data identifies each server's data, and changes with a clone.
	Replicas []ComparedReplica `json:"replicas"`
	Data     map[string]string `json:"data"`
}

func (s *State) applyVerifyCheckpoint(p *Product, _ uint64, c Command) error {
	if p.Verification == nil || !p.Verification.Began.Equal(c.VerifyCheckpoint.Began) { // else it has ended meanwhile
		p.VerifyCheckpoint = c.VerifyCheckpoint
	}
	return nil
}
