package console

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// Unmet says in a sentence which requirement a server fails, what follows from that, and what helps.
func Unmet(server string, u topology.Unmet) string {
	if u.Bars != 0 {
		return u.Refusal(server, u.Bars)
	}
	return fmt.Sprintf("%s does not protect writes as %s (%s). To change that: %s", server, u.Weakens, u, u.Mend)
}
