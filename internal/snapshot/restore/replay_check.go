package restore

import (
	"context"

	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// checkReplay asks the server whether it can replay the chosen binary log, so that no load is begun in vain.
func (c Choice) checkReplay(ctx context.Context, server Server, o Options) error {
	if c.History == nil || c.History.GTIDs.Empty() {
		return nil
	}
	schema, err := c.Schema(ctx)
	if err != nil {
		return err
	}
	history := *c.History
	history.Omit = o.omit()
	return server.CheckReplay(ctx, newReplay(c.Manifest, schema, &history, nil))
}

// omit returns what the options exclude from the replay of the binary log.
func (o Options) omit() binlog.Omit {
	return binlog.Omit{Accounts: o.Without.Accounts, Events: o.Without.Events, AllButRowsOf: o.rowsOf, Filled: o.filled}
}
