package binlog

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Upto returns a copy of the history that plays only the transactions in held. Its times and sizes remain those of the whole history.
func (h *History) Upto(held gtidset.Set) *History {
	part := *h
	part.GTIDs, part.steps = h.GTIDs.Common(held), slices.Clone(h.steps)
	for i, s := range part.steps {
		part.steps[i].begins, part.steps[i].continues = s.begins.Common(held), s.continues.Common(held)
	}
	return &part
}
