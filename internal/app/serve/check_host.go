package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"
)

// CheckHost returns an error if this process cannot write its data directory or listen on its addresses. A port that is in use is no error,
// because the watcher may be running.
func (p *Service) CheckHost() error {
	errs := []error{checkWritable(p.cfg.Data)}
	files, _ := os.ReadDir(p.cfg.Data)
	for _, file := range files {
		if file.Name() != bootstrapFile { // it is only removed, and stays root's if MarkFirstStart was killed
			errs = append(errs, checkWritable(filepath.Join(p.cfg.Data, file.Name())))
		}
	}
	for _, bind := range []struct{ key, addr string }{
		{"raft.bind", p.cfg.Raft.Bind}, {"api.bind", p.cfg.API.Bind}, {"api.checks", p.cfg.API.Checks},
	} {
		if bind.addr == "" {
			continue
		}
		listener, err := net.Listen("tcp", bind.addr)
		if err == nil {
			err = listener.Close()
		}
		if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
			errs = append(errs, fmt.Errorf("%s: %w", bind.key, err))
		}
	}
	return errors.Join(errs...)
}

// checkWritable returns nil if this process may write to path, or may create it.
func checkWritable(path string) error {
	const write = 2 // W_OK of access(2)
	err := syscall.Access(path, write)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(path) != path {
		return checkWritable(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("data: cannot write to %s: %w", path, err)
	}
	return nil
}
