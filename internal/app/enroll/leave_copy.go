package enroll

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/pki"
)

// copyOptionsName is the option file that keeps the MySQL server of a copy from replicating.
const copyOptionsName = "/zz-failoverd-hold.cnf"

// HoldReplication says whether MySQL starts without replication. A source ends the connection of a replica when another one connects with
// the same server_uuid, so a copy of an acker would stop the master's commits.
func HoldReplication(hold bool) error {
	if optionDir() == "" {
		return nil
	}
	options := file{optionDir() + copyOptionsName,
		"# This machine is a copy of a host of failoverd. \"failoverd leave --copy\" detaches it.\n[mysqld]\nskip_replica_start = ON\n", public}
	if hold {
		return options.write()
	} else if _, err := os.Lstat(options.path); err != nil {
		return nil
	}
	return os.Remove(options.path)
}

// planCopy adds the steps that detach a copy of a host. None of them tells the watchers anything, or writes to another server.
func (l *leavingHost) planCopy(ctx context.Context, p *Plan, hasServer bool) error {
	p.Title = l.Name + ", a copy, is detached from failoverd"
	if err := l.checkIsCopy(ctx, p); err != nil {
		return err
	}
	if exists(etcPath("follow.yaml")) {
		p.warn("Files that the follower has written for applications still name the original's master.")
	}
	if exists(etcPath("ca.key")) {
		l.outcome = append(l.outcome, etcPath("ca.key")+" is the key of the original's CA. Delete it here, unless it is the last one.")
	}
	if !hasServer {
		return nil
	}
	s := &leavingServer{database: database{host: l.host}, users: accountsToDrop()}
	err := s.inspect(ctx)
	if err != nil {
		return err
	}
	if s.facts.HasReplicas {
		return refusef("replicas are connected to this MySQL server, so it is no copy").WithHelp("leave out --copy")
	}
	if l.inUse, err = s.mysql.FilesInUse(ctx); err != nil {
		return err
	}
	s.planDetach(p)
	return nil
}

// checkIsCopy refuses if the leader takes this machine for the original.
func (l *leavingHost) checkIsCopy(ctx context.Context, p *Plan) error {
	for _, role := range []string{pki.RoleGuard, pki.RoleWatcher} {
		c, err := newAPIClient(role)
		if err != nil { // it lacks the role, or has begun to leave
			continue
		}
		c.RetryFor = 2 * time.Second
		l.console.Waits("asking the leader among " + watchersFile + " whether this is the original")
		switch err := c.CheckSelf(ctx); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			return refusef("the watchers take this machine for the original").
				WithHelp("leave out --copy. If it is a copy after all, cut it off from the watchers, and give the same command again")
		case api.StrangerOf(err) == api.Copy:
			return nil
		}
		break
	}
	p.warn("No watcher has confirmed that this machine is a copy. On the original this would end its replication.")
	return nil
}

// planDetach adds the steps that make the server one of its own: without a source, with a new server_uuid, and writable.
func (s *leavingServer) planDetach(p *Plan) {
	p.Restarts = true
	p.addStep("end replication, and drop failoverd's accounts on this server", func(ctx context.Context) error {
		return errors.Join(s.mysql.ForgetSources(ctx), s.mysql.StopWaiting(ctx), s.mysql.DropAccounts(ctx, s.users))
	})
	logins := filepath.Dir(s.optionFile) + loginsName
	p.addRemoveStep(append(pathsOf(s.dropIns()), logins+".cnf", logins+".sql", filepath.Dir(s.optionFile)+copyOptionsName))
	settings := local.UnmanagedMasterSettings()
	if s.facts.HasEvents {
		settings = append(settings, local.Setting{Name: "event_scheduler", Value: "OFF"})
		p.note("The original's scheduled events are enabled, so it starts with event_scheduler = OFF.")
	}
	p.addStep("restart MySQL, writable and with a new server_uuid", func(ctx context.Context) error {
		if err := s.writeFinalOptions(ctx, settings); err != nil {
			return err
		}
		if err := os.Remove(filepath.Join(s.facts.Variables["datadir"], "auto.cnf")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		s.outcome = append(s.outcome, "MySQL is a writable server of its own. It still has the original's data and users.")
		return s.unit.systemctl(context.WithoutCancel(ctx), "restart") // without auto.cnf, the running server is not recognized again
	})
}
