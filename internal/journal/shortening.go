package journal

import (
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// ShorteningError refuses a command that would end something earlier than a person has asked for. Nothing changed.
type ShorteningError struct {
	// Held names what would be shortened, with its end. Asked is the command's end.
	Held  string
	Asked time.Time
}

// Error names both ends.
func (e *ShorteningError) Error() string {
	return fmt.Sprintf("there is %s, and this would end it at %s", e.Held, topology.FormatTime(e.Asked))
}

// CheckShortening returns a *ShorteningError if c has KeepsLonger, and would shorten a pause, a maintenance or a setting of the brake.
// The log's order decides between two people. The leader also asks before it proposes c, for a watcher of 0.8.0 would apply it.
func (s *State) CheckShortening(c Command) error {
	p := s.Products[c.ProductName()]
	switch {
	case !c.KeepsLonger:
		return nil
	case c.Brake != nil && s.Brake != nil && c.Brake.Mode == s.Brake.Mode:
		held := fmt.Sprintf("\"brake %s\" by %s (%s), set to last %s", s.Brake.Mode, s.Brake.Actor, s.Brake.Reason,
			topology.FormatEnd(s.Brake.Until))
		return checkEnd(held, s.Brake.Until, c.Brake.Until)
	case p == nil:
		return nil
	case c.Pause != nil && c.Pause.Pause != nil && p.Chain.Pause != nil:
		return checkEnd(p.Chain.Pause.Describe(), p.Chain.Pause.Until, c.Pause.Pause.Until)
	case c.Accept != nil:
		return checkMaintenanceEnd(p.Chain, *c.Accept)
	}
	return nil
}

func checkMaintenanceEnd(chain topology.Chain, plan promote.Plan) error {
	for _, step := range plan.Steps {
		server, _ := chain.Server(step.Server)
		if step.Goal == promote.Standing && step.Standing == topology.Maintenance && server.Standing == topology.Maintenance {
			return checkEnd(server.DescribeMaintenance(), server.Until, step.Until)
		}
	}
	return nil
}

// checkEnd needs no clock: what has run out ends before all that is asked for now.
func checkEnd(held string, until, asked time.Time) error {
	if !topology.EndsEarlier(asked, until) {
		return nil
	}
	return &ShorteningError{Held: held, Asked: asked}
}
