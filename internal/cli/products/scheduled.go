package products

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
)

// scheduleSwitchover sets the request's time from text, the value of --at. It does nothing if text is empty. webs is the value of
// --wait-followers, which conflicts with --at.
func (c *Commands) scheduleSwitchover(ask *api.SwitchoverRequest, text string, webs percentFlag) error {
	if text == "" {
		return nil
	}
	if webs > 0 {
		return cli.Usagef("--wait-followers waits now: it does not go with --at")
	}
	at, err := cli.ParseFutureTime(text, c.Now())
	if err != nil {
		return cli.Usagef("--at: %w", err)
	}
	if !at.After(c.Now()) {
		return cli.Usagef("--at: %s has passed", c.TimeText(at))
	}
	ask.At = at
	return nil
}

// scheduledText describes a scheduled switchover, and how to cancel it.
func (c *Commands) scheduledText(product string, s journal.Scheduled) string {
	return fmt.Sprintf("%s becomes the master at %s, requested by %s (%s); \"failoverd switchover %s --cancel\" cancels it",
		s.To, c.TimeText(s.At), s.Actor, s.Why, product)
}

// cancelSwitchover cancels the product's scheduled switchover.
func (c *Commands) cancelSwitchover(ctx context.Context, product string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	if err := client.CancelSwitchover(ctx, product); err != nil {
		return err
	}
	c.Printf("the scheduled switchover of %s is cancelled\n", product)
	return nil
}
