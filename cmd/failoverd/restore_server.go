package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// serverRestore restores a backup into a server that the watchers manage, for "server add" and "server rebuild".
type serverRestore struct {
	snapshot string // a snapshot's name, the beginning of it, or newestSnapshot
	output   format
	given    restoreFlags // the stores and the account
}

// newestSnapshot is the value of --snapshot that selects the newest complete snapshot and the binary log after it.
const newestSnapshot = "newest"

// flags adds the flags for the stores and for the server's account to cmd.
func (s *serverRestore) flags(cmd *cobra.Command) {
	s.given.from.flags(cmd)
	s.given.accountFlags(cmd)
}

// into returns the flags of the restore into the server at addr.
func (s *serverRestore) into(addr string) restoreFlags {
	r := s.given
	r.into, r.member, r.output = addr, true, s.output
	if s.snapshot != newestSnapshot {
		r.id = s.snapshot
	}
	return r
}

// preview prints what would be restored into the server that to names.
func (s *serverRestore) preview(ctx context.Context, c *cli, product string, to api.CopyInstead) error {
	r := s.into(to.Addr)
	repository, _, err := c.openRepository(ctx, r.from, product)
	if err != nil {
		return err
	}
	choice, err := restore.Choose(ctx, repository, r.wanted())
	if err != nil {
		return c.explainChooseError(err, product, choice.Manifest, r)
	}
	aside := c.messageCLI(r.output)
	aside.printf("this would be restored into %s (%s), if it is empty:\n", to.Server, to.Addr)
	aside.printChoice(choice, r.until)
	aside.println("dry run: nothing was changed")
	return nil
}

// run restores the backup into the server at addr. The hints in its errors are written for a server that the watchers manage.
func (s *serverRestore) run(ctx context.Context, c *cli, product, addr string) (restoreOutput, error) {
	done, err := c.restoreBackup(ctx, product, s.into(addr))
	said, ok := errors.AsType[*exitError](err)
	// it was the plan that failed, not the replay
	if ok && said.code == exitRefused && errors.Is(err, binlog.ErrHistory) && done.Snapshot != "" {
		return done, &exitError{code: exitRefused, message: err.Error(), cause: err,
			hint: fmt.Sprintf("nothing was started. --snapshot %s restores what was there then, and nothing after it", done.Snapshot)}
	}
	return done, err
}
