package main

import (
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/changes"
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
	e := &exitError{code: exitRefused, message: err.Error(), cause: err}
	switch {
	case isPast && past.Resumed, isDamaged && damaged.Resumed:
		e.message = fmt.Sprintf("%s holds an unfinished restore that cannot go on: %s", r.into+r.dir, err)
		e.hint = "nothing was changed. To start over, " + r.startOverHint() + ", and give the same command again"
	case isPast:
		e.hint = "nothing was started. Without --snapshot the command takes the newest snapshot before that point"
	case !isDamaged:
		return nil
	case !damaged.Avoidable:
		e.hint = fmt.Sprintf("nothing was started. \"failoverd backup ls %s\" shows which snapshots are sound", product)
	case r.member || !r.wanted().SnapshotOnly:
		e.hint = "nothing was started. Unless you name a snapshot, the command takes a sound one and the binary log after it"
	default:
		e.hint = fmt.Sprintf("nothing was started. In the place of --snapshot, --to-gtid %s restores the same from an earlier snapshot "+
			"and the binary log", shellArg(m.GTIDs.String()))
	}
	return e
}

// failedCheckError adds a hint to the error of a restore or export that failed an integrity check. It returns nil for other errors.
func failedCheckError(err error, product string, choice restore.Choice, r restoreFlags) error {
	from := func(id string) string {
		if choice.Reaches().Empty() {
			return "--snapshot " + id
		}
		return fmt.Sprintf("--snapshot %s --to-gtid %s", id, shellArg(choice.Reaches().String()))
	}
	const alone = ", as the only flags that say what to restore"
	first := "" // an export and a part leave nothing behind
	if r.into+r.dir != "" && r.part.Empty() {
		first = r.startOverHint() + ", then "
	}
	differs, isDifferent := errors.AsType[*restore.DiffersError](err)
	stopped, isStopped := errors.AsType[*changes.StoppedError](err)
	_, inReplay := errors.AsType[*restore.ReplayError](err)
	e := &exitError{code: exitFailed, message: err.Error(), cause: err}
	switch {
	case isDifferent:
		e.hint = fmt.Sprintf("to finish without these changes, and make them yourself, repeat the command with %s%s", from(differs.Older), alone)
		if differs.Physical {
			e.hint += ". --new with --method physical restores them"
		} else if !differs.Damaged {
			e.hint += ". To have them, repeat it with " + from(differs.Newer)
		}
	case isStopped && stopped.Repairable && !r.member:
		e.hint = fmt.Sprintf("the table was changed without the binary log, as with sql_log_bin = 0. To go on with its rows as the log "+
			"has them, repeat the command with %s%s. With --before %s instead, it finishes without that transaction and all later ones",
			from(choice.Manifest.ID), alone, stopped.GTID)
	case errors.Is(err, restore.ErrResumed):
		e.hint = first + "give the same command again"
	case errors.Is(err, restore.ErrWrongPoint) && first != "":
		e.hint = "the data stays. The named transactions are the only known difference. \"failoverd backup log\" shows their tables"
	case inReplay || !snapshot.IsDamage(err):
		return nil
	case choice.Earlier == "":
		e.hint = fmt.Sprintf("there is no earlier snapshot. \"failoverd backup verify %s %s\" lists the damage, and --table restores the "+
			"other tables", product, choice.Manifest.ID)
	default:
		e.hint = fmt.Sprintf("to go around the damage, %srepeat the command with %s%s", first, from(choice.Earlier), alone)
	}
	if r.into+r.dir == "" {
		e.hint = "nothing was exported: " + e.hint
	}
	if first != "" && snapshot.IsDamage(err) {
		e.hint += ". If you can repair the store instead, run the same command again to continue"
	}
	return e
}
