package load

import (
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed preload/preload.c
var preloadSource string

// preload controls a library in every mysqld that is started from now on. It slows syncs and reads, and redirects connections.
type preload struct {
	dir      string
	settings *os.File
}

func newPreload(ctx context.Context) (*preload, error) {
	dir, err := os.MkdirTemp("", "failoverd-bench-load-")
	if err != nil {
		return nil, err
	}
	d, library := &preload{dir: dir}, filepath.Join(dir, "preload.so")
	cc := exec.CommandContext(ctx, "cc", "-shared", "-fPIC", "-O2", "-o", library, "-x", "c", "-", "-ldl")
	cc.Stdin = strings.NewReader(preloadSource)
	if out, err := cc.CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("slow syncs need a C compiler (apt-get install gcc libc6-dev): %w: %s", err, out), os.RemoveAll(dir))
	}
	if d.settings, err = os.Create(filepath.Join(dir, "settings")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return d, errors.Join(d.slowSyncs(false), d.redirect(0, 0), os.Setenv("FAILOVERD_BENCH_SETTINGS", d.settings.Name()),
		os.Setenv("LD_PRELOAD", library))
}

// slowSyncs adds a millisecond to each sync, or nothing.
func (d *preload) slowSyncs(on bool) error {
	milliseconds := []byte{0}
	if on {
		milliseconds[0] = 1
	}
	_, err := d.settings.WriteAt(milliseconds, 0)
	return err
}

// limitReads lets each server read so many pages a second, up to 255, or with 0 any number.
func (d *preload) limitReads(pages byte) error {
	_, err := d.settings.WriteAt([]byte{pages}, 1)
	return err
}

// redirect sends new connections for that member of a group to another port, or with 0 to the member itself.
func (d *preload) redirect(member int, port uint16) error {
	_, err := d.settings.WriteAt(binary.BigEndian.AppendUint16(nil, port), int64(2+2*member))
	return err
}

func (d *preload) close() error { return errors.Join(d.settings.Close(), os.RemoveAll(d.dir)) }
