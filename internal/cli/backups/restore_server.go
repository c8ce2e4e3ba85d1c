package backups

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// ServerRestore restores a backup into a server that the watchers manage, for "server add" and "server rebuild".
type ServerRestore struct {
	Snapshot string // a snapshot's name, the beginning of it, or NewestSnapshot
	Output   cli.Format
	given    restoreFlags // the stores and the account
}

// NewestSnapshot is the value of --snapshot that selects the newest complete snapshot and the binary log after it.
const NewestSnapshot = "newest"

// Flags adds the flags for the stores and for the server's account to cmd.
func (s *ServerRestore) Flags(cmd *cobra.Command) {
	s.given.from.flags(cmd)
	s.given.accountFlags(cmd)
}

// into returns the flags of the restore into the server at addr.
func (s *ServerRestore) into(addr string) restoreFlags {
	r := s.given
	r.into, r.member, r.output = addr, true, s.Output
	if s.Snapshot != NewestSnapshot {
		r.id = s.Snapshot
	}
	return r
}

// Preview prints what would be restored into the server that to names.
func (s *ServerRestore) Preview(ctx context.Context, kit *cli.Kit, product string, to api.CopyInstead) error {
	c, r := &Commands{kit}, s.into(to.Addr)
	repository, _, err := c.openRepository(ctx, r.from, product)
	if err != nil {
		return err
	}
	choice, err := restore.Choose(ctx, repository, r.wanted())
	if err != nil {
		return c.explainChooseError(err, product, choice.Manifest, r)
	}
	aside := c.aside(r.output)
	aside.Printf("this would be restored into %s (%s), if it is empty:\n", to.Server, to.Addr)
	aside.printChoice(choice, r.until)
	aside.Println("dry run: nothing was changed")
	return nil
}

// Run restores the backup into the server at addr. The hints in its errors are written for a server that the watchers manage.
func (s *ServerRestore) Run(ctx context.Context, kit *cli.Kit, product, addr string) (RestoreOutput, error) {
	c := &Commands{kit}
	done, err := c.restoreBackup(ctx, product, s.into(addr))
	said, ok := errors.AsType[*cli.ExitError](err)
	// it was the plan that failed, not the replay
	if ok && said.Code == cli.ExitRefused && errors.Is(err, binlog.ErrHistory) && done.Snapshot != "" {
		return done, &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Cause: err,
			Hint: fmt.Sprintf("nothing was started. --snapshot %s restores what was there then, and nothing after it", done.Snapshot)}
	}
	return done, err
}
