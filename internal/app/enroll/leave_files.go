package enroll

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
)

// enrolledFiles are the glob patterns of the files that an enrollment writes in etcDir, and that Leave removes. Irreplaceable files are not
// listed: ca.key, and the backups' identity.txt.
var enrolledFiles = []string{"guard.env", "watcher.yaml", "dump.yaml", "follow.yaml", "client.yaml", "accounts", "watchers", "secrets/*",
	"watcher.crt", "watcher.key", "guard.crt", "guard.key", "dump.crt", "dump.key", "follower.crt", "follower.key", "operator.crt",
	"operator.key", "issuer.crt", "issuer.key", "publish.key", "publish.pub", "store-ca.crt", "gs.env", googleKeyName, "azblob.env",
	"settings", "machine", "ca.crt"}

// serviceStateFiles are the glob patterns of the services' state, as in packaging/deb/postrm. An object store kept in the same directories
// does not match, and so is not removed.
var serviceStateFiles = []string{watcherData + "/raft.db", watcherData + "/snapshots", watcherData + "/joining",
	watcherData + "/disk.probe", watcherData + "/past-[0-9]",
	watcherData + "/bootstrap", watcherData + "-follow/config*.json", watcherData + "-follow/state.json", watcherData + "-dump/drill",
	watcherData + "-dump/base", watcherData + "-dump/passwords-*", watcherData + "-dump/pin-*", watcherData + "-follow/enrollment.json"}

// planRemoval adds the steps that stop the services for good, and remove their files.
func (l *leavingHost) planRemoval(ctx context.Context, p *Plan) {
	patterns := slices.Clone(serviceStateFiles)
	for _, u := range []unit{refreshTimer, guardUnit, dumpUnit, followUnit, watcherUnit} {
		patterns = append(patterns, u.dropIn("enroll", "").path)
		if u.property(ctx, "UnitFileState") != "enabled" && !u.isActive(ctx) {
			continue
		}
		p.addStep("stop and disable "+string(u), func(ctx context.Context) error {
			_, err := runCommand(ctx, "systemctl", "disable", "--now", string(u))
			return err
		})
	}
	for _, name := range enrolledFiles {
		if slices.Contains(l.inUse, etcPath(name)) {
			l.outcome = append(l.outcome, "MySQL uses "+etcPath(name)+", so it stays. A purge of the package would delete it.")
		} else {
			patterns = append(patterns, etcPath(name))
		}
	}
	peerCAs, _ := filepath.Glob(api.PeerCAFileOf("*")) // the pattern is valid
	for _, path := range append(peerCAs, api.PeerCAFile) {
		if !slices.Contains(l.inUse, path) {
			patterns = append(patterns, path)
		}
	}
	if slices.Contains(patterns, caFile) && exists(caFile) {
		p.note("MySQL keeps its certificate. Give clients that verify it with %s a copy of that file first: it is removed.", caFile)
	}
	p.addRemoveStep(append(patterns, stateDir, enrolledFile)) // while one of the last two is there, the command continues
	for _, dir := range []string{etcDir, watcherData + "-dump"} {
		identities, _ := filepath.Glob(filepath.Join(dir, "identity*.txt")) // the pattern is valid
		for _, path := range identities {
			l.outcome = append(l.outcome, path+" opens the backups, so it stays, also at a purge. Delete it once you have a copy.")
		}
	}
	if exists(etcPath("follow.yaml")) {
		p.note("Files that the follower has written for applications stay, and no longer follow the master.")
	}
}

// addRemoveStep adds a step that removes the files matching the patterns, in order, and any drop-in directory that becomes empty.
func (p *Plan) addRemoveStep(patterns []string) {
	matching := func() (paths []string) {
		for _, pattern := range patterns {
			found, _ := filepath.Glob(pattern) // the patterns are well-formed
			paths = append(paths, found...)
		}
		return paths
	}
	var names []string
	for i, paths := 0, matching(); i < len(paths); i++ {
		name := paths[i]
		if i > 0 && filepath.Dir(name) == filepath.Dir(paths[i-1]) {
			name = filepath.Base(name)
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return
	}
	p.addStep("remove "+strings.Join(names, ", "), func(ctx context.Context) error {
		for _, path := range matching() { // a service may have written more until it stopped
			if err := os.RemoveAll(path); err != nil {
				return err
			}
			if strings.HasPrefix(path, unitsDir) {
				_ = os.Remove(filepath.Dir(path)) // a person's drop-ins keep it
			}
		}
		_, err := runCommand(context.WithoutCancel(ctx), "systemctl", "daemon-reload")
		return err
	})
}

func pathsOf(files []file) (paths []string) {
	for _, f := range files {
		paths = append(paths, f.path)
	}
	return paths
}
