package testenv

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// GoProgram returns the path of a program, which is built into the cache once, outside of any module. progress may be nil.
func GoProgram(ctx context.Context, pkg, version string, progress func(string)) (string, error) {
	if progress == nil {
		progress = func(string) {}
	}
	name := filepath.Base(pkg)
	dir, err := Cached(ctx, name+"-"+version, func() { progress("waiting for another process that builds " + name) }, func(dir string) error {
		progress("building " + name + " " + version + " once, which takes minutes")
		command := []string{"go", "install", pkg + "@" + version}
		if nice, err := exec.LookPath("nice"); err == nil {
			command = append([]string{nice, "-n", "10"}, command...)
		}
		cmd := exec.CommandContext(ctx, command[0], command[1:]...)
		cmd.Dir, cmd.WaitDelay = dir, 10*time.Second
		// The standard library comes from the tests' build cache. Without inlining, the rest compiles in half the time.
		flags := os.Getenv("GOFLAGS") + " -mod=mod -trimpath '-gcflags=github.com/...=-l -dwarf=false'"
		cmd.Env = append(os.Environ(), "GOBIN="+dir, "GOFLAGS="+flags, "GOGC=400", "GOWORK=off", "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w: %s", name, err, lastLines(string(out), 1))
		}
		return nil
	})
	return filepath.Join(dir, name), err
}
