package main

import (
	"context"
	"errors"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// abortIfFrozen runs work, and cancels it if the MySQL server stops answering. The error then carries hint.
func (c *cli) abortIfFrozen(ctx context.Context, server mysql.Config, hint string, work func(context.Context) error) error {
	ctx, stop := conn.CancelOnSilence(ctx, server.Login(), c.limit(serverIdleTimeout))
	defer stop()
	err := work(ctx)
	if silence, is := errors.AsType[*conn.SilenceError](context.Cause(ctx)); is && err != nil {
		return &exitError{code: exitFailed, message: silence.Error(), cause: err, hint: hint}
	}
	return err
}
