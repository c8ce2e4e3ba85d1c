package backup

import (
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// calendarPeriod is how far back a report lists the days with snapshots and drills.
const calendarPeriod = 6 * 7 * 24 * time.Hour

// calendar counts the snapshots and drills of each day, by UTC date.
type calendar map[string]*wire.Day

// day returns the entry for the UTC date of at, and creates it if needed.
func (c calendar) day(at time.Time) *wire.Day {
	date := at.UTC().Format(time.DateOnly)
	if c[date] == nil {
		c[date] = &wire.Day{Date: date}
	}
	return c[date]
}

// addDrills counts the passed and failed drills from one store's reports. Each report is in only one store.
func (c calendar) addDrills(reports []snapshot.DrillReport) {
	for _, r := range reports {
		if r.Passed {
			c.day(r.Finished).Passed++
		} else {
			c.day(r.Finished).Failed++
		}
	}
}

// since returns the days from at on, the oldest first.
func (c calendar) since(at time.Time) []wire.Day {
	var out []wire.Day
	for _, date := range slices.Sorted(maps.Keys(c)) {
		if date >= at.UTC().Format(time.DateOnly) {
			out = append(out, *c[date])
		}
	}
	return out
}
