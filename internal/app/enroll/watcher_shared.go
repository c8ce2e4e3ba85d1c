package enroll

import (
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/failoverd/failoverd/internal/api"
)

// checkShared refuses a host that lacks what the leader's settings need, and that is never sent: a hook's program, or the directory of a
// further store. uid and gid are the watcher's.
func checkShared(s *api.SharedSettings, uid, gid int) error {
	var lacks []string
	for _, program := range s.Programs {
		const read, execute = 4, 1
		needs := fs.FileMode(execute)
		if program.Argument {
			needs = read
		}
		switch info, err := os.Stat(program.Path); {
		case err != nil || !info.Mode().IsRegular():
			lacks = append(lacks, fmt.Sprintf("the hook %s runs %s, which is missing on this host", program.Hook, program.Path))
		case permissionsOf(info, uid, gid)&needs == 0:
			lacks = append(lacks, fmt.Sprintf("the hook %s runs %s, which the user %s may not run", program.Hook, program.Path, serviceUser))
		}
	}
	for _, dir := range s.Directories {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			lacks = append(lacks, fmt.Sprintf("a further store is the directory %s, which is not mounted on this host", dir))
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	return refusef("%s", strings.Join(lacks, "; ")).
		WithHelp("set this host up as the other watchers are, and repeat this command: the token stays valid")
}

// permissionsOf returns the three permission bits of a file that apply to a user.
func permissionsOf(info fs.FileInfo, uid, gid int) fs.FileMode {
	switch owner := info.Sys().(*syscall.Stat_t); {
	case int(owner.Uid) == uid:
		return info.Mode() >> 6 & 7
	case int(owner.Gid) == gid:
		return info.Mode() >> 3 & 7
	}
	return info.Mode() & 7
}

// sharedFiles returns the files that the shared keys name.
func sharedFiles(s *api.SharedSettings) (files []file) {
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		files = append(files, file{filepath.Join(api.SharedFilesDir, filepath.Base(name)), s.Files[name], forService})
	}
	return files
}

// sharedKeys returns "key: value" for each shared key of a section, such as "mysql". The section "" is the top of the file.
func sharedKeys(s *api.SharedSettings, section string) (entries []string) {
	for _, key := range slices.Sorted(maps.Keys(s.Keys)) {
		of, name, nested := strings.Cut(key, ".")
		if !nested {
			of, name = "", key
		}
		if of == section {
			entries = append(entries, strings.Replace(name+": "+s.Keys[key], ": \n", ":\n", 1))
		}
	}
	return entries
}

// ownChecks returns api.checks for the host at address. If the leader's names one of its own addresses, this host takes its own, or
// behind a NAT all.
func ownChecks(leaders, address string, interfaces []net.Addr) string {
	host, port, err := net.SplitHostPort(leaders)
	if ip, _ := netip.ParseAddr(host); err != nil || host == "" || host == "localhost" || ip.IsUnspecified() || ip.IsLoopback() {
		return leaders
	}
	if isAddressGone(address, interfaces) {
		address = ""
	}
	return net.JoinHostPort(address, port)
}
