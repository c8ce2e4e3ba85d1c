// Package duration parses durations in flags and configuration files, including days. The package must not know chains or backups.
package duration

import (
	"errors"
	"math"
	"regexp"
	"time"
)

var (
	withDays       = regexp.MustCompile(`^([0-9.]+)d([0-9].*)?$`)
	errNotDuration = errors.New("not a duration such as 90s, 15m, 2h, 30d or 1d12h")
)

// Parse is time.ParseDuration with a leading number of days. A day is 24 hours.
func Parse(text string) (time.Duration, error) {
	days, rest := "0", text
	if parts := withDays.FindStringSubmatch(text); parts != nil {
		days, rest = parts[1], "0s"+parts[2]
	}
	hours, daysErr := time.ParseDuration(days + "h")
	d, err := time.ParseDuration(rest)
	if daysErr != nil || err != nil || hours > (math.MaxInt64-max(d, 0))/24 {
		return 0, errNotDuration
	}
	return 24*hours + d, nil
}
