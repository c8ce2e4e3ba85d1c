package verify

import (
	"fmt"
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
)

// diffZones compares the master's named time zones with a replica's. The result has only the zones that the replica gets wrong.
//
// Any two releases of tzdata disagree on a few zones, which the application may never use. So such a replica is only not known to be equal,
// and keeps its roles. One that gets half of the zones wrong differs.
func (o Object) diffZones(replica Object) difference {
	wrong := maps.Clone(o.Zones)
	maps.DeleteFunc(wrong, func(name, offsets string) bool { return replica.Zones[name] == offsets })
	names := slices.Sorted(maps.Keys(wrong))
	d := difference{Object: o}
	d.Zones = wrong
	d.detail = fmt.Sprintf("the replica lacks, or has other offsets for, %d of %d zones: %s", len(wrong), len(o.Zones),
		printable.List(names, 5))
	switch {
	case len(wrong) == 0:
	case 2*len(wrong) < len(o.Zones):
		d.finding = journal.Unproved
	default:
		d.finding = journal.ObjectMissing
	}
	return d
}
