package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/rewind"
	"github.com/failoverd/failoverd/internal/topology"
)

// ReinitOptions are the flags of "failoverd server reinit".
type ReinitOptions struct {
	Product        string
	AcceptDataLoss bool
	Wait           time.Duration
}

// reinit is the state of one run of "failoverd server reinit".
type reinit struct {
	console  Console
	watchers *api.Client
	unit     unit
	mysql    local.Server
	options  local.Options
	ask      api.ReinitRequest
	reply    api.ReinitReply
	outcome  []string
}

// Reinit gives this host's stopped server a new data directory, if the watchers agree, and has it cloned. watchers has the guard's
// certificate. The results are as those of Enroll.
func Reinit(ctx context.Context, watchers *api.Client, o ReinitOptions, console Console) (outcome []string, err error) {
	unlock, err := lockHost()
	if err != nil {
		return nil, err
	}
	defer unlock()
	r := &reinit{console: console, watchers: watchers, options: local.ReadOptions(ctx, ""),
		ask: api.ReinitRequest{Product: o.Product, AcceptDataLoss: o.AcceptDataLoss, Old: topology.Remains{Kept: true}}}
	if r.unit, err = findMySQLUnit(ctx); err != nil {
		return nil, err
	}
	if r.reply, err = watchers.CheckReinit(ctx, r.ask); err != nil {
		return nil, err
	}
	p := Plan{Title: fmt.Sprintf("%s of %s gets a new data directory, and a clone of another server", r.reply.Server, r.reply.Product)}
	if !r.reply.Begun {
		if err := r.planEmptyServer(ctx, &p); err != nil {
			return nil, err
		}
	}
	p.addStep("wait until "+r.reply.Server+" is cloned and back in rotation", func(ctx context.Context) error {
		text, err := awaitAdmission(ctx, console, o.Wait, func() (api.Admission, error) { return watchers.JoinAfterReinit(ctx, r.ask) })
		r.outcome = append([]string{text + "."}, r.outcome...)
		return err
	})
	if run, err := console.Propose(ctx, p); err != nil || !run {
		return nil, err
	}
	if err := p.run(ctx, console); err != nil {
		return nil, err
	}
	return r.outcome, nil
}

// planEmptyServer adds the steps that lead to an empty server at which the watchers can log in.
func (r *reinit) planEmptyServer(ctx context.Context, p *Plan) error {
	a := r.reply.Accounts
	if r.unit.property(ctx, "SubState") != "running" {
		if err := r.planDataDirectory(ctx, p); err != nil {
			return err
		}
	} else if f, err := r.mysql.Facts(ctx); err != nil || f.InChain() ||
		f.Contents([]string{a.Probe.User, a.Control.User, a.Replication.User}) != "" {
		return refusef("MySQL runs here, and only the watchers cannot query it").WithHelp("\"failoverd doctor %s\" says why. If its data is "+
			"beyond repair all the same: \"systemctl stop %s\", and give this command again", r.reply.Product, r.unit)
	}
	p.addStep("create failoverd's accounts at the empty server", func(ctx context.Context) error {
		return r.mysql.ReadyForCloneByHashes(ctx, local.HashedAccount(a.Probe), local.HashedAccount(a.Control),
			local.HashedAccount(a.Replication))
	})
	return nil
}

// planDataDirectory adds the steps that replace the server's files and start it.
func (r *reinit) planDataDirectory(ctx context.Context, p *Plan) error {
	dataDir := r.options.DataDir()
	if level := r.options["innodb_force_recovery"]; level != "" && level != "0" {
		return refusef("MySQL's option files set innodb_force_recovery, with which it can take no clone").
			WithHelp("remove that line, and give the same command again")
	}
	mysqld, err := exec.LookPath("mysqld")
	if err != nil {
		return refusef("%v", err).WithHelp("add the directory of mysqld to PATH")
	}
	old, err := local.FindOldData(r.options)
	if err != nil {
		return err
	}
	space, err := capacity.SpaceOf(dataDir)
	if err != nil {
		return refusef("the data directory cannot be used: %v", err).WithHelp("mount its disk, or make %s for the user mysql", dataDir)
	}
	r.ask.Old.Kept = len(old) == 0 || hasRoomForClone(space, max(old.Bytes(), r.reply.Master.TableBytes))
	if err := r.passGate(ctx); err != nil {
		return err
	}
	p.Warnings = r.reply.Risks
	p.addStep("stop "+string(r.unit), func(ctx context.Context) error {
		r.console.Waits("MySQL stops")
		return r.unit.insist(ctx, "stop")
	})
	r.planRemoval(p, old)
	p.addStep("make an empty data directory in "+dataDir+", and start "+string(r.unit), func(ctx context.Context) error {
		return r.startEmpty(ctx, mysqld)
	})
	return nil
}

// hasRoomForClone reports whether a copy of this size fits beside the old files. A tenth of the disk must stay free for the logs.
func hasRoomForClone(disk capacity.Space, size int64) bool { return disk.Free-size >= disk.Size/10 }

// passGate reads what the old binary log holds, and asks the watchers whether the data may go.
func (r *reinit) passGate(ctx context.Context) (err error) {
	log, err := rewind.Open(r.options.DataDir(), r.options.LogBin())
	if r.ask.Old.Unreadable = err != nil; err == nil {
		r.ask.Old.Logged = log.Held
	}
	r.reply, err = r.watchers.CheckReinit(ctx, r.ask)
	return err
}

// planRemoval adds the step that moves the old files aside, or deletes them.
func (r *reinit) planRemoval(p *Plan, old local.OldData) {
	aside := ".failoverd-old-" + time.Now().UTC().Format("20060102T150405Z")
	places := strings.Join(old.Places(aside), " and ")
	text := "move the old data and logs to " + places
	switch {
	case len(old) == 0:
		text = "check that there is no old data"
	case !r.ask.Old.Kept:
		text = "DELETE the old data and logs"
		p.warn("The disk of %s has no room for the clone beside the old files, so these are deleted.", r.options.DataDir())
	default:
		r.outcome = append(r.outcome, "The old files are in "+places+". Delete them when you need them no more.")
		if !r.reply.Errant.Empty() {
			p.warn("The master lacks %s. That stays only in the old binary log, which mysqlbinlog reads.", r.reply.Errant)
		}
	}
	p.addStep(text, func(ctx context.Context) error {
		shown := r.reply
		if err := datadir.CheckServerStopped(r.options.DataDir()); err != nil {
			return err
		}
		if err := r.passGate(ctx); err != nil { // the question may have waited for long
			return err
		}
		if r.reply.Begun || len(r.reply.Risks) > len(shown.Risks) || !shown.Errant.Contains(r.reply.Errant) {
			return refusef("the servers of %s have changed since the plan was shown", shown.Product)
		}
		old, err := local.FindOldData(r.options) // each failed start may have added a log
		switch {
		case err != nil:
			return err
		case r.ask.Old.Kept:
			return old.MoveAside(aside)
		}
		return old.Remove()
	})
}

// startEmpty makes the new files with the program mysqld, and starts the unit.
func (r *reinit) startEmpty(ctx context.Context, mysqld string) error {
	dir := local.DataDirectory(r.options.DataDir())
	uid, gid, err := accountIDs(cmp.Or(r.unit.property(ctx, "User"), r.options["user"], "mysql"))
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(dir.Staging()), os.Chown(string(dir), uid, -1)); err != nil { // a new disk is root's
		return err
	}
	r.console.Waits("MySQL makes a new data directory")
	maintenance, root := clientOptions(ctx)
	statements := r.options.InitializeSQL(variables.Profile(r.reply.Master), maintenance, root)
	if err := initializeStaging(ctx, mysqld, dir, uid, gid, statements, r.options.InitializeOptions()); err != nil {
		return err
	}
	if err := dir.Install(); err != nil {
		return err
	}
	r.console.Waits("MySQL starts")
	_, _ = runCommand(ctx, "systemctl", "reset-failed", string(r.unit)) // it may have reached its limit of starts
	return r.unit.insist(ctx, "start")
}
