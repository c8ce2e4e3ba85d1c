package backups

import (
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// startOverHint returns the instruction for removing an unfinished restore.
func (r restoreFlags) startOverHint() string {
	if r.dir != "" {
		return "remove the directory " + r.dir
	}
	return "run SET GLOBAL super_read_only = OFF at " + r.into + " and drop its databases, failoverd_restore last"
}

// unusableSnapshotError explains why snapshot m cannot be restored. m is the snapshot that the user named, or that an interrupted restore
// used. It returns nil if err has another cause.
func unusableSnapshotError(err error, product string, m snapshot.Manifest, r restoreFlags) error {
	past, isPast := errors.AsType[*restore.TooNewError](err)
	damaged, isDamaged := errors.AsType[*restore.DamagedError](err)
	e := &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Cause: err}
	switch {
	case isPast && past.Resumed, isDamaged && damaged.Resumed:
		e.Message = fmt.Sprintf("%s holds an unfinished restore that cannot go on: %s", r.into+r.dir, err)
		e.Hint = "nothing was changed. To start over, " + r.startOverHint() + ", and give the same command again"
	case isPast:
		e.Hint = "nothing was started. Without --snapshot the command takes the newest snapshot before that point"
	case !isDamaged:
		return nil
	case !damaged.Avoidable:
		e.Hint = fmt.Sprintf("nothing was started. \"failoverd backup ls %s\" shows which snapshots are sound", product)
	case r.member || !r.wanted().SnapshotOnly:
		e.Hint = "nothing was started. Unless you name a snapshot, the command takes a sound one and the binary log after it"
	default:
		e.Hint = fmt.Sprintf("nothing was started. In the place of --snapshot, --to-gtid %s restores the same from an earlier snapshot "+
			"and the binary log", cli.ShellArg(m.GTIDs.String()))
	}
	return e
}

// failedCheckError adds a hint to the error of a restore or export that failed an integrity check. It returns nil for other errors.
func failedCheckError(err error, product string, choice restore.Choice, r restoreFlags) error {
	from := func(id string) string {
		if choice.Reaches().Empty() {
			return "--snapshot " + id
		}
		return fmt.Sprintf("--snapshot %s --to-gtid %s", id, cli.ShellArg(choice.Reaches().String()))
	}
	const alone = ", as the only flags that say what to restore"
	first := "" // an export and a part leave nothing behind
	if r.into+r.dir != "" && r.part.Empty() {
		first = r.startOverHint() + ", then "
	}
	differs, isDifferent := errors.AsType[*restore.DiffersError](err)
	stopped, isStopped := errors.AsType[*changes.StoppedError](err)
	_, inReplay := errors.AsType[*restore.ReplayError](err)
	e := &cli.ExitError{Code: cli.ExitFailed, Message: err.Error(), Cause: err}
	switch {
	case isDifferent:
		e.Hint = fmt.Sprintf("to finish without these changes, and make them yourself, repeat the command with %s%s", from(differs.Older), alone)
		if differs.Physical {
			e.Hint += ". --new with --method physical restores them"
		} else if !differs.Damaged {
			e.Hint += ". To have them, repeat it with " + from(differs.Newer)
		}
	case isStopped && stopped.Repairable && !r.member:
		e.Hint = fmt.Sprintf("the table was changed without the binary log, as with sql_log_bin = 0. To go on with its rows as the log "+
			"has them, repeat the command with %s%s. With --before %s instead, it finishes without that transaction and all later ones",
			from(choice.Manifest.ID), alone, stopped.GTID)
	case errors.Is(err, restore.ErrResumed):
		e.Hint = first + "give the same command again"
	case errors.Is(err, restore.ErrWrongPoint) && first != "":
		e.Hint = "the data stays. The named transactions are the only known difference. \"failoverd backup log\" shows their tables"
	case inReplay || !snapshot.IsDamage(err):
		return nil
	case choice.Earlier == "":
		e.Hint = fmt.Sprintf("there is no earlier snapshot. \"failoverd backup verify %s %s\" lists the damage, and --table restores the "+
			"other tables", product, choice.Manifest.ID)
	default:
		e.Hint = fmt.Sprintf("to go around the damage, %srepeat the command with %s%s", first, from(choice.Earlier), alone)
	}
	if r.into+r.dir == "" {
		e.Hint = "nothing was exported: " + e.Hint
	}
	if first != "" && snapshot.IsDamage(err) {
		e.Hint += ". If you can repair the store instead, run the same command again to continue"
	}
	return e
}
