package dump

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/failoverd/failoverd/internal/host/owned"
	source "github.com/failoverd/failoverd/internal/mysql/dump"
	"github.com/failoverd/failoverd/internal/mysql/scratch"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/promote"
)

// Check returns a message for each problem with the MySQL account, the backup stores, or starting a server for drills (test restores).
func (s *Setup) Check(ctx context.Context) (problems []string) {
	missing, err := source.MissingGrants(ctx, s.server)
	if err != nil {
		help := "\"failoverd grants --dump\" prints how to create the account"
		if errors.Is(err, promote.ErrUnreachable) {
			help = "server.addr is where the dump slave listens"
		}
		problems = append(problems, fmt.Sprintf("server %s: %v: %s", s.cfg.Server.Addr, err, help))
	}
	for _, grant := range missing {
		problems = append(problems, fmt.Sprintf("server %s: the account lacks a privilege: %s", s.cfg.Server.Addr, grant))
	}
	for _, store := range s.stores {
		test, cancel := context.WithTimeout(ctx, 2*storeTimeout)
		if err := s3.SelfTestCopies(test, store.Store, "selftest/dump-"+s.cfg.Server.Name+"/"); err != nil {
			problems = append(problems, fmt.Sprintf("store %s: %v", store.Name, err))
		}
		cancel()
	}
	if s.cfg.Base.Dir != "" {
		if err := s.cloner().Check(ctx); err != nil {
			problems = append(problems, fmt.Sprintf("base: %v", err))
		}
	}
	if _, err := newCodec(s.cfg.Encryption.Recipients, s.cfg.Encryption.Identity); err != nil {
		problems = append(problems, err.Error())
	}
	if s.cfg.Drill.Every > 0 && s.lacksIdentity() {
		problems = append(problems, "drill: a drill must decrypt the backups: set encryption.identity, or remove drill.every and "+
			"run \"failoverd backup drill --identity FILE\" on a machine that has the identity")
	} else if s.cfg.Drill.Every > 0 {
		if err := s.checkDrillServer(ctx); err != nil {
			problems = append(problems, fmt.Sprintf("drill: %v", err))
		}
	}
	return problems
}

// Limits returns a message for each thing that the service cannot do as it is configured, though nothing is wrong.
func (s *Setup) Limits() []string {
	if !s.lacksIdentity() {
		return nil
	}
	return []string{"encryption.identity is not set: every snapshot is a full one, no drill can run here, and scrubs compare only " +
		"the size of a snapshot"}
}

func (s *Setup) lacksIdentity() bool {
	return len(s.cfg.Encryption.Recipients) > 0 && s.cfg.Encryption.Identity == ""
}

// checkDrillServer starts an empty MySQL server in the directory for drills, and removes it again.
func (s *Setup) checkDrillServer(ctx context.Context) error {
	if err := owned.MkdirAll(s.cfg.Drill.Dir, 0o750); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.cfg.Drill.Dir, "check-")
	if err != nil {
		return err
	}
	server, err := scratch.New(ctx, scratch.Options{Dir: dir, Mysqld: s.cfg.Drill.Mysqld})
	if err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	return errors.Join(server.Remove(), os.RemoveAll(dir))
}
