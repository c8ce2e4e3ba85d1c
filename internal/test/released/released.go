// Package released holds the data of each release and the interface of the last, so that tests can check that they still work.
// The package must not be changed to make a test pass.
package released

import (
	"archive/tar"
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// Release is the commit that a released program was built from.
type Release string

// The releases.
const (
	First   Release = "35fe73d"
	Second  Release = "868a758"
	Third   Release = "fc4a60a"
	Fourth  Release = "d943c2f"
	Fifth   Release = "68cbbc7"
	Sixth   Release = "72d82c1"
	Seventh Release = "b2408ba"
	Eighth  Release = "3c24a1e"
)

// Last is the only release whose programs must work beside this one.
const Last = Eighth

// All lists the releases, the oldest first.
var All = []Release{First, Second, Third, Fourth, Fifth, Sixth, Seventh, Eighth}

// DamagedSnapshots are those in Third's copies/damaged, of MySQL 8.4, that lack changed rows of shop.orders: the one that lost them,
// and the next, which refers to it. A sound snapshot precedes them, and the binary log goes on from there.
var DamagedSnapshots = []string{"20261226T144934Z-e1-95dec1", "20261226T144938Z-e1-331278"}

//go:embed testdata
var files embed.FS

// Unpack writes what the release stored into a directory:
//   - watchers/: the data directories and configurations of three watchers (w1 led last), the signing key, and the
//     object store with the published config. The configurations have /STORE for the store's directory;
//   - follower/: the cache of a follower. It has /FOLLOW for its own directory;
//   - copies/store/: two snapshots of the product shop, the second incremental, and the binary log. Third has two timelines
//     and a physical base;
//   - further stores: copies/encrypted/ with copies/age.key (since Third), copies/damaged/ (Third only), and copies/marked/ and
//     copies/diverged/ (since Fourth), copies/broken/ (since Fifth), and copies/shared/ (since Sixth), whose four snapshots share a table;
//   - copies/undone/ (since Seventh), whose log ends with an undo;
//   - copies/sealed/ with copies/identity-shop.txt (since Eighth), encrypted for the key that "backup run --encrypt" made;
//   - journal.json (First only): the state that the watchers had agreed on, as a Raft snapshot has it;
//   - expect/ (since Second): the history, the inventory and the lasting part of the status, as the release printed them;
//   - follower-shop/ (since Second): the cache of a follower with "products: [shop]";
//   - sidecar/ and certificates/web.token (since Fifth): the volume of a follower that has this token;
//   - sites/us/ and sites/eu/ (Fifth to Seventh): one watcher each after a planned switch, and in expect.json what it knew.
func (r Release) Unpack(dir string) error { return r.UnpackOnly(dir, "") }

// UnpackOnly is Unpack for the files whose paths begin with one of the prefixes.
func (r Release) UnpackOnly(dir string, prefixes ...string) error {
	packed, err := files.ReadFile(r.path("stored.tar.zst"))
	if err != nil {
		return err
	}
	unpacked, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer unpacked.Close()
	for archive := tar.NewReader(unpacked); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("unpack the released data: %w", err)
		}
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(entry.Name, prefix) }) {
			continue
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			return fmt.Errorf("unpack %s: %w", entry.Name, err)
		}
		if err := write(filepath.Join(dir, filepath.FromSlash(entry.Name)), content); err != nil {
			return err
		}
	}
}

func (r Release) path(name string) string { return "testdata/" + string(r) + "/" + name }

func write(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o600)
}

// Lines returns one list of what the manual of Last shows: commands.tsv (a command, a tab, its flags), routes.txt (those of the API),
// metrics.txt or yaml-keys.txt.
func Lines(name string) ([]string, error) {
	text, err := files.ReadFile(Last.path(name))
	return strings.Split(strings.TrimSpace(string(text)), "\n"), err
}

// Restore is a "backup restore --new" as the release made it, with MySQL 9.7.
type Restore struct {
	// Store is a directory in copies/, which Flags are relative to.
	Store string
	Flags []string
	// Holds is the new server's number of tables and of rows, a sum, and its GTIDs. The sum is cksum(1) of what CHECKSUM TABLE
	// prints for the tables without JSON columns: with those its result varies.
	Holds string
}

// Restores returns those that every later release must repeat.
func (r Release) Restores() (all []Restore, err error) {
	text, err := files.ReadFile(r.path("restores.tsv"))
	for line := range strings.Lines(string(text)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		flags := slices.DeleteFunc(strings.Fields(fields[1]), func(flag string) bool { return flag == "-" })
		all = append(all, Restore{Store: fields[0], Flags: flags, Holds: fields[2]})
	}
	return all, err
}
