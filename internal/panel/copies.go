package panel

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
)

// copiesCard is the data of one product's card on the backups page.
type copiesCard struct {
	ID, Name string
	// Copies is nil when no dump service reports.
	*api.Copies
	Late bool
	// Point is the recovery point in whole minutes. PointBehind is judged before it is rounded.
	Point       wire.RecoveryPoint
	PointBehind bool
	// Standstill says why the recovery point stands still. Encryption and Range are clauses, and Protected is true if all is encrypted.
	Standstill, Encryption, Range string
	Protected                     bool
	// Target is the age that a snapshot reaches at most when all is well, in milliseconds.
	Target int64
	Weeks  []week
	// Commands restore the product.
	Commands []restoreCommand
}

type restoreCommand struct{ What, Line string }

// week is one row of the backup calendar. Month is that of its Monday, and empty when the row above has the same.
type week struct {
	Month string
	Days  []day
}

// day is one day of the backup calendar, with its snapshots and drills.
type day struct {
	wire.Day
	Number int
	// Text says in words what the colours say. Class is has, drilled, failed or empty.
	Text, Class string
}

// calendarWeeks is the number of weeks that the backup calendar shows.
const calendarWeeks = 6

func copiesParts(v *visit) []part {
	var parts []part
	products := slices.Clone(v.sees())
	slices.SortStableFunc(products, func(a, b product) int {
		switch {
		case (a.Copies == nil) == (b.Copies == nil):
			return 0
		case a.Copies == nil: // nobody takes any
			return 1
		}
		return -1
	})
	shown, pager := paged(v.URL.Query(), products)
	for _, p := range shown {
		id := idOf("c", p.Name)
		parts = append(parts, part{id: id, template: "copies-of", view: func() any { return copiesOf(id, p.Product, v.now.at) }})
	}
	return append(parts, pagerPart(v, pager))
}

func copiesOf(id string, p api.Product, now time.Time) copiesCard {
	card := copiesCard{ID: id, Name: p.Name, Copies: p.Copies}
	if p.Copies == nil {
		return card
	}
	// Ages grow with each report. Minutes are enough for a page, and it is then sent once a minute.
	copies := *p.Copies
	card.Point, copies.Recovery = copies.RecoveryPoint(), nil
	card.PointBehind = card.Point.Behind()
	card.Point.AgeMs = inMinutes(card.Point.AgeMs)
	restorable := rangeInMinutes(copies.Restorable)
	card.Standstill, card.Encryption, card.Range = copies.Stalled(), restorable.EncryptionText(), restorable.RangeText()
	card.Protected, copies.Restorable = restorable != nil && restorable.Encryption == wire.Encrypted, nil
	copies.SilentMs, copies.NextMs = 0, inMinutes(copies.NextMs)
	if copies.Newest != nil {
		newest := *copies.Newest
		newest.AgeMs = inMinutes(newest.AgeMs)
		copies.Newest = &newest
		card.Late = newest.AgeMs > 2*copies.EveryMs
	}
	if copies.Drill != nil {
		drill := *copies.Drill
		drill.AgeMs = inMinutes(drill.AgeMs)
		copies.Drill = &drill
	}
	stores := make([]wire.StoreReport, 0, len(copies.Stores))
	for _, s := range copies.Stores {
		s.AgeMs, s.ShippedMs = inMinutes(s.AgeMs), inMinutes(s.ShippedMs)
		stores = append(stores, s)
	}
	copies.Stores, copies.Running = stores, running(copies.Running)
	card.Copies, card.Target, card.Weeks = &copies, copies.EveryMs, weeks(copies.Days, now.UTC())
	card.Commands = []restoreCommand{
		{"All of it, to the last seconds, on a new server", "failoverd backup restore " + p.Name + " --new /var/lib/mysql-restored"},
		{"As it was at a moment", "failoverd backup restore " + p.Name + " --new /var/lib/mysql-restored --to-time " + now.UTC().
			Add(-time.Hour).Truncate(time.Hour).Format(time.RFC3339)},
	}
	return card
}

// inMinutes rounds milliseconds down to whole minutes. A negative value (unknown) is returned unchanged.
func inMinutes(ms int64) int64 {
	if ms < 0 {
		return ms
	}
	return ms / 60_000 * 60_000
}

// rangeInMinutes rounds the end of each restorable time window down to the minute, unless the window would become empty.
func rangeInMinutes(r *wire.Restorable) *wire.Restorable {
	if r == nil {
		return nil
	}
	rounded := *r
	rounded.Windows = slices.Clone(r.Windows)
	for i, w := range rounded.Windows {
		if to := w.To.Truncate(time.Minute); to.After(w.From) {
			rounded.Windows[i].To = to
		}
	}
	return &rounded
}

// running returns an empty value for a running snapshot, and nil for none, so that progress causes no page update.
func running(r *wire.Running) *wire.Running {
	if r == nil {
		return nil
	}
	return &wire.Running{}
}

// weeks returns the rows of the backup calendar, which ends with the current week. Weeks start on Monday.
func weeks(days []wire.Day, now time.Time) []week {
	known := map[string]wire.Day{}
	for _, d := range days {
		known[d.Date] = d
	}
	monday := now.AddDate(0, 0, -(int(now.Weekday())+6)%7)
	out := make([]week, 0, calendarWeeks)
	for back := calendarWeeks - 1; back >= 0; back-- {
		var row week
		for i := range 7 {
			at := monday.AddDate(0, 0, i-7*back)
			if at.After(now) {
				break
			}
			if i == 0 && (len(out) == 0 || at.Day() <= 7) {
				row.Month = at.Format("Jan")
			}
			row.Days = append(row.Days, dayOf(at, known[at.Format(time.DateOnly)]))
		}
		out = append(out, row)
	}
	return out
}

func dayOf(at time.Time, d wire.Day) day {
	out := day{Day: d, Number: at.Day(), Text: at.Format("2 January") + ": " + count(d.Snapshots, "snapshot", "snapshots")}
	switch {
	case d.Failed > 0:
		out.Class, out.Text = "failed", out.Text+", "+count(d.Failed, "drill", "drills")+" failed"
	case d.Passed > 0:
		out.Class, out.Text = "drilled", out.Text+", "+count(d.Passed, "drill", "drills")+" passed"
	case d.Snapshots > 0:
		out.Class = "has"
	}
	return out
}
