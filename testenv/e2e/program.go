package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

// Program returns the path of failoverd, built as it is shipped: without cgo and without the race detector.
func Program(t *testing.T) string {
	t.Helper()
	path, err := buildShipped()
	require.NoError(t, err)
	return path
}

// RaceProgram returns the path of failoverd built with the race detector if the test has it, and [Program] otherwise.
// Few deployments use it, because watchers and web servers then need several times the CPU.
func RaceProgram(t *testing.T) string {
	t.Helper()
	if !testenv.UnderRace() {
		return Program(t)
	}
	path, err := buildWithRace()
	require.NoError(t, err)
	return path
}

var (
	buildShipped = sync.OnceValues(func() (string, error) {
		if os.Getenv("FAILOVERD_COVER") != "" {
			return build("cover", "CGO_ENABLED=0", "-trimpath", "-tags=cover", "-cover", "-covermode=atomic", "-coverpkg=./cmd/...,./internal/...")
		}
		return build("shipped", "CGO_ENABLED=0", "-trimpath")
	})
	buildWithRace = sync.OnceValues(func() (string, error) { // with the flags of .ci/test, for one build cache
		return build("race", "CGO_ENABLED=1", "-race", "-trimpath", "-gcflags=github.com/aws/...=-l -dwarf=false")
	})
)

// root is the directory of go.mod. It is looked up before any test changes the working directory.
var root, rootErr = moduleRoot()

func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing == nil || dir == filepath.Dir(dir) {
			return dir, missing
		}
	}
	return "", err
}

// build brings bin/e2e/VARIANT/failoverd up to date. All test packages share that file, so only the first one links it.
func build(variant, env string, flags ...string) (string, error) {
	if rootErr != nil {
		return "", rootErr
	}
	if err := dependOnSources(); err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", "e2e", variant, "failoverd")
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	lock, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	cmd := exec.Command("go", slices.Concat([]string{"build"}, flags, []string{"-buildvcs=false", "-ldflags=-w", "-o", path,
		"./cmd/failoverd"})...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), env)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build failoverd: %w: %s", err, out)
	}
	return path, nil
}

// dependOnSources lists the directories of the program's source. "go test" notes what a test opens, and so does not
// reuse a cached result after a change to code that the test runs but does not import.
func dependOnSources() error {
	for _, name := range []string{"go.mod", "cmd", "internal", "testenv"} {
		if err := filepath.WalkDir(filepath.Join(root, name), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return err
		}
	}
	return nil
}
