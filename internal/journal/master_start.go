package journal

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// SetMasterStop is the command that stores or removes the record of the master's stop.
type SetMasterStop struct {
	Product string               `json:"product"`
	Epoch   uint64               `json:"epoch"`
	Stop    *topology.MasterStop `json:"stop,omitempty"`
}

func (s *State) applyMasterStop(p *Product, _ uint64, c Command) error {
	if p.Chain.Epoch != c.MasterStop.Epoch {
		return fmt.Errorf("a stop in epoch %d, the chain is at %d: %w", c.MasterStop.Epoch, p.Chain.Epoch, ErrStale)
	}
	p.Chain.Stop = c.MasterStop.Stop
	return nil
}

// endStop removes the record of the master's stop, unless another has been announced since ended, which may be nil.
func (p *Product) endStop(ended *topology.MasterStop) {
	now := p.Chain.Stop
	if ended != nil && now != nil && now.Process == ended.Process && now.Uptime == ended.Uptime {
		p.Chain.Stop = nil
	}
}

// SetGivenUp is the command that stores which of the master's values its option files no longer have.
type SetGivenUp struct {
	Product string             `json:"product"`
	Values  []topology.GivenUp `json:"values,omitempty"`
}

func (s *State) applyGivenUp(p *Product, _ uint64, c Command) error {
	p.Chain.GivenUp = c.GivenUp.Values
	return nil
}
