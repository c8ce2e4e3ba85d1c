package hosts

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// Package returns the .deb of the tree that the working directory is in, uncommitted changes included.
func Package(ctx context.Context, progress func(string)) (string, error) {
	top, err := repository(ctx)
	if err != nil {
		return "", err
	}
	sum, err := fingerprint(ctx, top)
	if err != nil {
		return "", err
	}
	return buildPackage(ctx, sum, progress, func(dir string) *exec.Cmd {
		return exec.CommandContext(ctx, top+"/packaging/build", "99.0.0", dir, runtime.GOARCH)
	})
}

// PackageOf returns the .deb that a commit of this repository builds, with a version lower than that of Package.
func PackageOf(ctx context.Context, commit string, progress func(string)) (string, error) {
	top, err := repository(ctx)
	if err != nil {
		return "", err
	}
	return buildPackage(ctx, commit, progress, func(dir string) *exec.Cmd {
		return exec.CommandContext(ctx, "sh", "-ec", `git clone --quiet --shared --no-checkout "$1" "$3/source"
			git -C "$3/source" checkout --quiet "$2"; "$3/source/packaging/build" 0.0.1 "$3" "$4"; rm -rf "$3/source"`,
			"sh", top, commit, dir, runtime.GOARCH)
	})
}

func buildPackage(ctx context.Context, key string, progress func(string), build func(dir string) *exec.Cmd) (string, error) {
	dir, err := testenv.Cached(ctx, "deb-"+key, nil, func(dir string) error {
		progress("building the package " + key)
		removeOldPackages(filepath.Dir(dir))
		return run("build the package", build(dir))
	})
	if err != nil {
		return "", err
	}
	debs, _ := filepath.Glob(dir + "/*.deb")
	if len(debs) != 1 {
		return "", fmt.Errorf("%s has %d packages, not one", dir, len(debs))
	}
	return debs[0], nil
}

// removeOldPackages keeps the cache from growing with every change of the tree.
func removeOldPackages(cache string) {
	paths, _ := filepath.Glob(cache + "/deb-*")
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = os.RemoveAll(path)
		}
	}
}

func repository(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return "", fmt.Errorf("the package is built from a clone, and the working directory is in none: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// fingerprint changes with every file that may have a part in the package.
func fingerprint(ctx context.Context, top string) (string, error) {
	out, err := exec.CommandContext(ctx, "git", "-C", top, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--",
		":!*_test.go", ":!testenv/hosts", ":!testenv/soak", ":!CONTRIBUTING.md").Output()
	if err != nil {
		return "", fmt.Errorf("list the files of %s: %w", top, err)
	}
	sum := sha256.New()
	fmt.Fprint(sum, os.Getenv("FAILOVERD_COVER") != "")
	for name := range strings.SplitSeq(string(out), "\x00") {
		if text, err := os.ReadFile(filepath.Join(top, name)); err == nil { // git lists deleted files too
			fmt.Fprintf(sum, "%s %d %s", name, len(text), text)
		}
	}
	return fmt.Sprintf("%.6x", sum.Sum(nil)), nil
}
