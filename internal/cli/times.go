package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/duration"
	"github.com/failoverd/failoverd/internal/topology"
)

// UTCText formats a time in UTC, as all of failoverd's output does.
func UTCText(t time.Time) string { return topology.FormatTime(t) }

// TimeText formats a time in UTC, adds the local time if it differs, and for a future time how long it is until then.
func (c *Kit) TimeText(t time.Time) string {
	text, here := UTCText(t), t.In(c.Now().Location())
	if _, offset := here.Zone(); offset != 0 {
		text += fmt.Sprintf(" (%s here)", here.Format("2006-01-02 15:04:05 MST"))
	}
	if left := t.Sub(c.Now()); left > 0 {
		text += ", in " + console.Age(left.Milliseconds())
	}
	return text
}

// parseZonedTime parses a date and time that includes its zone: RFC 3339, or a form that failoverd prints or once printed.
func parseZonedTime(text string) (time.Time, bool) {
	if inUTC, says := strings.CutSuffix(text, " UTC"); says {
		text = inUTC + "Z"
	}
	for _, layout := range []string{time.RFC3339Nano, "2006-01-02 15:04:05Z", "2006-01-02 15:04Z"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// PastTimeHelp lists the formats of ParsePastTime, for the help of a flag.
const PastTimeHelp = `"2026-11-28 19:04:59 UTC", RFC 3339, or 19:04 for today in UTC`

// ParsePastTime parses a flag's time in the past. A time of day without a date means today, in UTC.
func ParsePastTime(text string, now time.Time) (time.Time, error) {
	if t, ok := parseZonedTime(text); ok {
		return t, nil
	}
	for _, layout := range []string{"15:04:05.999", "15:04"} {
		if t, err := time.Parse(layout, text); err == nil {
			year, month, day := now.UTC().Date()
			return time.Date(year, month, day, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC), nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as %s", text, PastTimeHelp)
}

// localTimeLayouts are the accepted formats of a local time. A time without a date means its next occurrence.
var localTimeLayouts = []struct {
	layout string
	dated  bool
}{{"2006-01-02 15:04", true}, {"2006-01-02 15:04:05", true}, {"2006-01-02T15:04", true}, {"2006-01-02T15:04:05", true},
	{"15:04", false}, {"15:04:05", false}}

// FutureTimeHelp lists the formats of ParseFutureTime, for the help of a flag.
const FutureTimeHelp = `02:30 or "2026-11-23 02:30" in this machine's zone, "2026-11-23 02:30 UTC", RFC 3339, or 2h from now`

// ParseFutureTime parses a flag's time in the future: a time with a zone, a duration from now, or a local time.
func ParseFutureTime(text string, now time.Time) (time.Time, error) {
	if length, err := duration.Parse(text); err == nil && length > 0 {
		return now.Add(length), nil
	}
	if at, ok := parseZonedTime(text); ok {
		return at, nil
	}
	for _, l := range localTimeLayouts {
		at, err := time.ParseInLocation(l.layout, text, now.Location())
		switch {
		case err != nil:
			continue
		case l.dated:
			return at, nil
		}
		year, month, day := now.Date()
		today := time.Date(year, month, day, at.Hour(), at.Minute(), at.Second(), 0, now.Location())
		if !today.After(now) {
			today = time.Date(year, month, day+1, at.Hour(), at.Minute(), at.Second(), 0, now.Location())
		}
		return today, nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as %s", text, FutureTimeHelp)
}

// UntilText returns "until " followed by the time t or, if t is zero, by the text in the parameter otherwise.
func UntilText(t time.Time, otherwise string) string {
	if t.IsZero() {
		return "until " + otherwise
	}
	return "until " + UTCText(t)
}
