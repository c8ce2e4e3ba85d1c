package dir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/failoverd/failoverd/internal/object"
)

// privateAreas are the key prefixes of backups and of saved errant transactions. They hold rows and password hashes.
var privateAreas = []string{object.BackupsPrefix, object.ErrantPrefix}

// modesFor returns the modes of a new object's file and directories. Web servers read the published config as users of their own.
func modesFor(key string) (file, dir fs.FileMode) {
	if slices.ContainsFunc(privateAreas, func(area string) bool { return strings.HasPrefix(key, area) }) {
		return 0o600, 0o700
	}
	return 0o644, 0o755
}

// closePrivateAreas takes the private areas, and each product's directory in them, away from other users. Releases up to 0.4.0 left them
// readable by all, unless the umask forbade it. That closes the old files below them too.
func (d *dirStore) closePrivateAreas() {
	for _, area := range privateAreas {
		dir := d.path(area)
		closeToOthers(dir)
		products, _ := os.ReadDir(dir) // it may not exist yet
		for _, product := range products {
			closeToOthers(filepath.Join(dir, product.Name()))
		}
	}
}

// closeToOthers leaves a directory that all users can enter to its owner alone. One that only a group can enter was set up on purpose,
// and stays. So does one that holds something of another user, who would be locked out. A failure is ignored: only the owner may change a
// mode, and some file systems have none.
func closeToOthers(dir string) {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o007 == 0 {
		return
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, entry := range entries {
		if inner, err := entry.Info(); err == nil && ownerOf(inner) != ownerOf(info) && ownerOf(inner) != 0 {
			return
		}
	}
	_ = os.Chmod(dir, info.Mode()&^0o077)
}

func ownerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }
