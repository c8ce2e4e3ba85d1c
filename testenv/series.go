package testenv

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// ErrNoMicromamba says that a series of MySQL is not in the cache directory and cannot be fetched.
var ErrNoMicromamba = errors.New("micromamba is not on PATH")

var seriesPattern = regexp.MustCompile(`^\d+\.\d+$`)

// FindSeries returns a MySQL of a release series such as "8.4": the usual one of the tests if it is of that series, else conda-forge's,
// which micromamba puts into the cache directory once. progress may be nil.
func FindSeries(ctx context.Context, series string, progress func(string)) (Install, error) {
	if progress == nil {
		progress = func(string) {}
	}
	if !seriesPattern.MatchString(series) {
		return Install{}, fmt.Errorf("%q is no series of MySQL, such as 8.4", series)
	}
	if in, err := findUsual(ctx, progress); err == nil && strings.HasPrefix(in.Version, series+".") {
		return in, nil
	}
	return CondaSeries(ctx, series, progress)
}

// CondaSeries returns conda-forge's MySQL of a series.
func CondaSeries(ctx context.Context, series string, progress func(string)) (Install, error) {
	cache, err := CacheDir()
	if err != nil {
		return Install{}, err
	}
	root := filepath.Join(cache, "conda-"+series) // it cannot be moved once it is made
	unlock, err := lockFile(ctx, root+".lock", func() { progress("waiting for another process that fetches MySQL " + series) })
	if err != nil {
		return Install{}, err
	}
	defer unlock()
	mysqld := filepath.Join(root, "bin", "mysqld")
	if _, err := os.Lstat(mysqld); !errors.Is(err, os.ErrNotExist) { // servers may be running from it
		in, err := Inspect(ctx, mysqld)
		if err != nil {
			return Install{}, fmt.Errorf("MySQL %s: %w; if it is broken, remove %s, and it is fetched again", series, err, root)
		}
		return in, nil
	}
	if _, err := exec.LookPath("micromamba"); err != nil {
		return Install{}, fmt.Errorf("MySQL %s comes from conda-forge: %w", series, ErrNoMicromamba)
	}
	progress("fetching MySQL " + series + " from conda-forge")
	if err := os.RemoveAll(root); err != nil {
		return Install{}, err
	}
	out, err := exec.CommandContext(ctx, "micromamba", "create", "-y", "-q", "-p", root, "-c", "conda-forge",
		"mysql-server="+series, "mysql-client="+series).CombinedOutput()
	if err != nil {
		return Install{}, errors.Join(fmt.Errorf("fetch MySQL %s: %w: %s", series, err, out), os.RemoveAll(root))
	}
	return Inspect(ctx, mysqld)
}
