package journal

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// SetPause suspends a product's automatic failovers and repairs, or resumes them when Pause is nil.
type SetPause struct {
	Product string          `json:"product"`
	Pause   *topology.Pause `json:"pause,omitempty"`
	// Ends is the pause that the person who resumes is told of. If another one has taken its place, the command is stale.
	Ends *topology.Pause `json:"ends,omitempty"`
}

// applyPause suspends or resumes the product's automatic actions, and records that in the history. index is c's Raft log index.
func (s *State) applyPause(p *Product, index uint64, c Command) error {
	held := p.Chain.Pause
	if held != nil && c.Pause.Ends != nil && !isSamePause(*held, *c.Pause.Ends) {
		return fmt.Errorf("%s now has %s: %w", c.Pause.Product, held.Describe(), ErrStale)
	}
	p.Chain.Pause = c.Pause.Pause
	entry := Entry{ID: index, At: c.At, Product: c.Pause.Product, What: "resume", Actor: c.Actor, Via: c.Via, Epoch: p.Chain.Epoch}
	if c.Pause.Pause != nil {
		entry.What = paused
		entry.Why = c.Pause.Pause.Reason
		entry.Until = c.Pause.Pause.Until
	}
	s.appendHistory(entry)
	return nil
}

func isSamePause(a, b topology.Pause) bool {
	return a.Actor == b.Actor && a.Reason == b.Reason && a.Until.Equal(b.Until)
}
