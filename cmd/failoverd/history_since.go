package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/host/duration"
	"github.com/failoverd/failoverd/internal/journal"
)

// since is the flag --since of "history".
type since struct {
	text string
	at   time.Time
}

func (s *since) flag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.text, "since", "", "all entries from this `time` on: 2h ago as 2h, 14:00 (UTC, today), 2026-11-28, or RFC 3339")
}

// parse reads the flag. With it the number of entries n has no limit, unless --number was given too.
func (s *since) parse(cmd *cobra.Command, now time.Time, n *int) error {
	if !cmd.Flags().Changed("since") {
		return nil
	}
	if !cmd.Flags().Changed("number") {
		*n = journal.HistoryKept
	}
	if length, err := duration.Parse(s.text); err == nil && length > 0 {
		s.at = now.Add(-length)
	} else if s.at, err = time.Parse(time.DateOnly, s.text); err != nil {
		if s.at, err = moment(s.text, now); err != nil {
			return usagef("--since %q is not a time such as 2h, 14:00 (UTC, today), 2026-11-28 or 2026-11-28T14:00:00Z", s.text)
		}
	}
	if s.at.After(now) {
		return usagef("--since %s is in the future: it is %s now", at(s.at), at(now))
	}
	return nil
}

// entriesSince returns the entries from the flag's time on, and says so if there are none.
func (c *cli) entriesSince(s since, entries []journal.Entry) []journal.Entry {
	entries = slices.DeleteFunc(entries, func(e journal.Entry) bool { return e.At.Before(s.at) })
	if len(entries) == 0 && !s.at.IsZero() {
		fmt.Fprintf(c.err, "the history has no entry since %s\n", at(s.at))
	}
	return entries
}
