package main

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/duration"
	"github.com/failoverd/failoverd/internal/journal"
)

// layouts are the ways to write a local time. Those without a date mean the next time that the clock shows it.
var layouts = []struct {
	layout string
	dated  bool
}{{"2006-01-02 15:04", true}, {"2006-01-02 15:04:05", true}, {"2006-01-02T15:04", true}, {"2006-01-02T15:04:05", true},
	{"15:04", false}, {"15:04:05", false}}

// later reads a time to come: RFC 3339, a length of time from now, or local time.
func later(text string, now time.Time) (time.Time, error) {
	if length, err := duration.Parse(text); err == nil && length > 0 {
		return now.Add(length), nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at, nil
	}
	for _, l := range layouts {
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
	return time.Time{}, fmt.Errorf("%q is not a time such as 02:30, \"2026-11-23 02:30\", 2026-11-23T02:30:00Z or 2h", text)
}

// schedule turns the request into one for a later time, unless text is empty.
func (c *cli) schedule(ask *api.SwitchoverRequest, text string, webs share) error {
	if text == "" {
		return nil
	}
	if webs > 0 {
		return usagef("--wait-followers waits now: it does not go with --at")
	}
	at, err := later(text, c.now())
	if err != nil {
		return usagef("--at: %w", err)
	}
	if !at.After(c.now()) {
		return usagef("--at: %s has passed", c.when(at))
	}
	ask.At = at
	return nil
}

// when writes a time to come, also as local clocks show it.
func (c *cli) when(t time.Time) string {
	text := at(t)
	if _, offset := t.In(c.now().Location()).Zone(); offset != 0 {
		text += fmt.Sprintf(" (%s here)", t.In(c.now().Location()).Format("2006-01-02 15:04:05"))
	}
	if left := t.Sub(c.now()); left > 0 {
		text += ", in " + console.Age(left.Milliseconds())
	}
	return text
}

func (c *cli) scheduledText(product string, s journal.Scheduled) string {
	return fmt.Sprintf("%s becomes the master at %s, requested by %s (%s); \"failoverd switchover %s --cancel\" cancels it",
		s.To, c.when(s.At), s.Actor, s.Why, product)
}

func (c *cli) cancelSwitchover(ctx context.Context, product string) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	if err := client.CancelSwitchover(ctx, product); err != nil {
		return err
	}
	c.printf("the scheduled switchover of %s is cancelled\n", product)
	return nil
}
