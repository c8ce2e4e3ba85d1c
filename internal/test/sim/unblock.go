package sim

import "context"

// Unblock implements reach.Server.
func (c *control) Unblock(ctx context.Context) (ended string, err error) {
	err = c.change(ctx, "unblock", func(r *request) {
		if c.s.locked {
			ended = "ended the backup"
		}
		c.s.unlock()
		c.s.liftDelay()
		r.reply(nil)
	})
	return ended, err
}
