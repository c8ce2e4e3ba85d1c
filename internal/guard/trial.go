package guard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// errTakenBack begins the report of a restart after which the server has got its persisted settings back.
var errTakenBack = errors.New("did not start with the new settings (MySQL's error log there says why), and has its old ones back")

// trial holds a server's persisted settings as they were before the leader added some for a restart.
type trial struct {
	order uint64
	// dir is the data directory as mysqld sees it. The guard's own view is read-only.
	dir *os.Root
	// before is nil if there was no file.
	before []byte
	err    error
}

func beginTrial(order uint64, pid int) (t trial) {
	t.order = order
	t.dir, t.err = os.OpenRoot(proc.path(pid, "cwd"))
	if t.err != nil {
		return t
	}
	t.before, t.err = t.dir.ReadFile(datadir.PersistedFile)
	if errors.Is(t.err, fs.ErrNotExist) {
		t.err = nil
	}
	return t
}

// end lets go of the directory, which would keep a person from unmounting its disk.
func (t trial) end() {
	if t.dir != nil {
		_ = t.dir.Close()
	}
}

// takeBack starts the server with its former settings: by its systemd unit, or without one by the restart command argv.
func (t trial) takeBack(ctx context.Context, unit string, argv []string) error {
	if t.err != nil {
		return fmt.Errorf("it did not start with new settings, which are still in %s: %w", datadir.PersistedFile, t.err)
	}
	systemctl := func(verb string) []string { return []string{"systemctl", verb, "--no-ask-password", "--", unit} }
	if unit != "" { // systemd may be starting it again and again, or have given up. If one of these fails, the start says so
		for _, argv := range [][]string{systemctl("stop"), systemctl("reset-failed")} {
			_ = exec.Command(argv[0], argv[1:]...).Run()
		}
		argv = systemctl("start")
	}
	if err := t.restore(); err != nil {
		return fmt.Errorf("it did not start with new settings, which are still in %s: %w", datadir.PersistedFile, err)
	}
	if err := runRestartCommand(ctx, 0, argv); err != nil {
		return fmt.Errorf("%w, but does not start with those either: %w", errTakenBack, err)
	}
	return errTakenBack
}

// restore writes in place, so that the file stays mysqld's.
func (t trial) restore() error {
	if t.before == nil {
		return t.dir.Remove(datadir.PersistedFile)
	}
	file, err := t.dir.OpenFile(datadir.PersistedFile, os.O_WRONLY|os.O_TRUNC|os.O_SYNC, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(t.before)
	return errors.Join(err, file.Close())
}
