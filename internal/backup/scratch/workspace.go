package scratch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// The beginnings of the names of workspaces.
const (
	temporaryPrefix = "failoverd-server-"
	basePrefix      = "failoverd-base-"
)

// workspaceMark is the file by which a directory is known to be a workspace.
const workspaceMark = "temporary"

// errWorkspaceInUse means that another process works in the same directory.
var errWorkspaceInUse = errors.New("another process is taking a physical base")

// workspace is the directory of a temporary server. It is locked while it is in use. If this program is killed, a janitor removes it, and
// after a power loss the next workspace beside it does.
type workspace struct {
	dir     string
	lock    *os.File
	janitor *exec.Cmd
	dismiss io.Closer
	// full ends when the disk is nearly full, with that cause, or when the workspace is released.
	full    context.Context
	unguard context.CancelCauseFunc
}

// janitorScript waits until this program has ended. mysqld may take a moment longer.
const janitorScript = `trap '' HUP INT TERM; read -r _; rm -rf -- "$0" || { sleep 2; rm -rf -- "$0"; }`

// claimWorkspace makes the directory name in parent, if that has room for so many bytes.
func claimWorkspace(parent, name string, bytes int64) (*workspace, error) {
	parent, err := filepath.Abs(cmp.Or(parent, capacity.LargeTempDir()))
	if err != nil {
		return nil, err
	}
	Tidy(parent)
	w := &workspace{dir: filepath.Join(parent, name)}
	for w.lock == nil {
		if err := owned.MkdirAll(w.dir, 0o700); err != nil {
			return nil, fmt.Errorf("%w. Under systemd, a directory outside /var/lib/failoverd-dump needs ReadWritePaths= in the unit", err)
		}
		w.lock, err = lockDirectory(w.dir)
		tidied := errors.Is(err, os.ErrNotExist) || errors.Is(err, errWorkspaceInUse) && strings.HasPrefix(name, temporaryPrefix)
		if err != nil && !tidied { // by another process, before it was locked
			return nil, err
		}
	}
	w.full, w.unguard = context.WithCancelCause(context.Background())
	w.janitor = exec.Command("/bin/sh", "-c", janitorScript, w.dir)
	w.janitor.SysProcAttr, w.janitor.ExtraFiles = &syscall.SysProcAttr{Setpgid: true}, []*os.File{w.lock}
	if w.dismiss, err = w.janitor.StdinPipe(); err != nil || w.janitor.Start() != nil { // a container may have no shell
		w.janitor = nil
	}
	if err := cmp.Or(w.guard(bytes, func() (int64, error) { return capacity.FreeDisk(parent) }),
		os.WriteFile(filepath.Join(w.dir, workspaceMark), nil, 0o600)); err != nil {
		return nil, errors.Join(err, w.release())
	}
	return w, nil
}

// guard fails unless the disk has room for so many bytes. It ends w.full before the last tenth of the free space is used, because indexes
// may take much more than the rows, and the server that is backed up may be on the same disk.
func (w *workspace) guard(bytes int64, freeDisk func() (int64, error)) error {
	parent := filepath.Dir(w.dir)
	free, err := freeDisk()
	if err != nil {
		return err
	}
	reserve := free / 10
	if bytes > free-reserve {
		return fmt.Errorf("%s has %d MB free, and a temporary server needs at least %d MB there: %w", parent, free/1e6, (bytes+reserve)/1e6,
			restore.ErrNoRoom)
	}
	go func() {
		for retry.Sleep(w.full, 200*time.Millisecond) {
			if free, err := freeDisk(); err == nil && free < reserve {
				w.unguard(fmt.Errorf("the temporary server was stopped, so that it does not fill the disk of %s: %w", parent, restore.ErrNoRoom))
			}
		}
	}()
	return nil
}

// release removes the directory. Its error also says if the guard has stopped the server.
func (w *workspace) release() error {
	err := errors.Join(context.Cause(w.full), os.RemoveAll(w.dir))
	if w.unguard(nil); w.janitor != nil {
		_ = w.janitor.Process.Kill()
		_ = w.janitor.Wait() // it was killed
	}
	return errors.Join(err, w.lock.Close())
}

// lockDirectory takes the lock of a workspace. A process that is killed loses it.
func lockDirectory(dir string) (*os.File, error) {
	lock, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		err = fmt.Errorf("%w in %s", errWorkspaceInUse, dir)
	} else if err == nil { // the last holder of the lock may have removed it
		opened, _ := lock.Stat()
		if named, _ := os.Stat(dir); !os.SameFile(opened, named) {
			err = os.ErrNotExist
		}
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return lock, nil
}

// Tidy removes from dir the temporary servers whose program has ended. Those of other users stay.
func Tidy(dir string) {
	entries, _ := os.ReadDir(dir) // whoever needs the directory reports that
	for _, entry := range entries {
		isOwn := func(prefix string) bool { return entry.IsDir() && strings.HasPrefix(entry.Name(), prefix) }
		if !slices.ContainsFunc([]string{temporaryPrefix, basePrefix}, isOwn) {
			continue
		}
		if _, err := os.Stat(filepath.Join(dir, entry.Name(), workspaceMark)); err != nil { // a person may have chosen such a name
			continue
		}
		if lock, err := lockDirectory(filepath.Join(dir, entry.Name())); err == nil {
			_ = os.RemoveAll(lock.Name())
			lock.Close()
		}
	}
}
