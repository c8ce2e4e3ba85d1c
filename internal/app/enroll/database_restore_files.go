package enroll

import (
	"context"
	"errors"
	"os"

	"github.com/failoverd/failoverd/internal/mysql/local"
)

// exchangeMark exists while MySQL is stopped for the exchange of its files.
const exchangeMark = stateDir + "/init/exchanging"

// installRestored replaces the empty server's files by the restored ones.
func (d *database) installRestored(ctx context.Context, dir local.DataDirectory) error {
	facts, err := d.mysql.Facts(ctx) // the restore may have taken hours, or have been continued days later
	if err != nil {
		return err
	}
	if err := checkRestoreTarget(facts, accountNames(d.grant), d.Name); err != nil {
		return err
	}
	uid, gid, err := d.mysqldIDs()
	if err != nil {
		return err
	}
	if err := dir.PrepareRestored(uid, gid); err != nil {
		return err
	}
	d.console.Waits("MySQL restarts with the restored files")
	if err := d.unit.insist(ctx, "stop"); err != nil {
		return err
	}
	if err := (file{exchangeMark, "", private}).write(); err != nil {
		return err
	}
	return exchangeRestored(ctx, d.unit)
}

// exchangeRestored puts the restored files in place, and starts MySQL. It can be repeated from any point.
func exchangeRestored(ctx context.Context, mysql unit) error {
	if err := local.InstallRestored(local.ReadOptions(context.WithoutCancel(ctx), "")); err != nil {
		return err
	}
	// The restored server has this host's logins already, and no account for a restore.
	if err := errors.Join(file{restoredMark, "", private}.write(), os.RemoveAll(restorerOptions), os.RemoveAll(restorerPassword),
		os.RemoveAll(loginsFile)); err != nil {
		return err
	}
	_, _ = runCommand(ctx, "systemctl", "reset-failed", string(mysql)) // it may have reached its limit of starts
	if err := mysql.insist(ctx, "start"); err != nil {
		return err
	}
	return os.Remove(exchangeMark)
}

// finishExchange continues an exchange of files in which an earlier command was killed. It reports whether the command may go on.
func finishExchange(ctx context.Context, console Console) (goOn bool, err error) {
	if !exists(exchangeMark) {
		return true, nil
	}
	mysql, err := findMySQLUnit(ctx)
	if err != nil {
		return false, err
	}
	p := Plan{Title: "An earlier command was ended while it put the restored files in place"}
	p.addStep("replace MySQL's files by the restored ones, and start it", func(ctx context.Context) error {
		if err := mysql.insist(ctx, "stop"); err != nil {
			return err
		}
		return exchangeRestored(ctx, mysql)
	})
	if run, err := console.Propose(ctx, p); err != nil || !run {
		return false, err
	}
	return true, p.run(ctx, console)
}
