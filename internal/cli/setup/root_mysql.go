package setup

import (
	"errors"
	"os/exec"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// RootMySQLCommand returns the hidden command by which the drop-ins of mysqld's unit log in.
func (c *Commands) RootMySQLCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "root-mysql [OPTION]...",
		Short:              "Run mysql with the login of root's option files, and without their other options",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			err := local.RunAsRoot(cmd.Context(), args, nil, cli.Unfiltered(c.Out), c.Err)
			if _, ran := errors.AsType[*exec.ExitError](err); ran {
				return &cli.ExitError{Code: cli.ExitFailed} // mysql has said why
			}
			return err
		},
	}
}
