package restore

import (
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// compareMembers finds the ENUM and SET columns whose exact values differ, which SHOW CREATE TABLE can hide. It compares only columns for
// which both schemas record them.
func compareMembers(want, have snapshot.Schema) (all []Difference) {
	restored := map[snapshot.TableID]snapshot.Table{}
	for _, t := range have.Tables {
		restored[t.ID()] = t
	}
	for _, t := range want.Tables {
		for _, wanted := range t.Members {
			had, _ := restored[t.ID()].MembersOf(wanted.Column)
			if len(wanted.Hex) > 0 && len(had.Hex) > 0 && !slices.Equal(wanted.Hex, had.Hex) {
				d := newDifference(kindTable, t.ID().String(), t.ID())
				d.Text = "has other members in column " + wanted.Column
				all = append(all, d)
			}
		}
	}
	return all
}
