package backups

import (
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// abortIfFrozen runs work, and cancels it if the MySQL server stops answering. The error then carries hint.
func (c *Commands) abortIfFrozen(ctx context.Context, server mysql.Config, hint string, work func(context.Context) error) error {
	ctx, stop := conn.CancelOnSilence(ctx, server.Login(), c.Limit(cli.ServerIdleTimeout))
	defer stop()
	err := work(ctx)
	if silence, is := errors.AsType[*conn.SilenceError](context.Cause(ctx)); is && err != nil {
		return &cli.ExitError{Code: cli.ExitFailed, Message: silence.Error(), Cause: err, Hint: hint}
	}
	return err
}
