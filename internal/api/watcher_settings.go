package api

import "github.com/failoverd/failoverd/internal/topology"

// WatcherSettingsPath is the route at which a watcher tells the others its WatcherSettings.
const WatcherSettingsPath = "/v1/peer/settings"

// Protocol numbers what the watchers understand of each other. Raise it for a journal command that an older watcher must not miss, and let
// the leader hold that command back until every watcher tells this number. 0.7.0 tells none, which reads as 0.
//
//	1: the journal has pins, and a candidate that skips its syncs
//	2: the inventory has MySQL's settings
//	3: the journal has the backups' identities, and a link may verify its source by a file that serves for that source alone
const Protocol = 3

// WatcherSettings describes what a watcher would do if it led, so that the watchers can be compared. It has no secret.
type WatcherSettings struct {
	Protocol int `json:"protocol,omitempty"`
	// Digests has a digest of each hook that it can run, of each store, and of the sign-on, under a name such as "the hook jobs".
	Digests map[string]string `json:"digests"`
	// CannotRun names the hooks whose program or interpreter it lacks, as Digests would.
	CannotRun []string `json:"cannotRun,omitempty"`
	// Receivers are those of its file.
	Receivers []Receiver `json:"receivers,omitempty"`
	// Stored names the receivers in its journal, of which it has applied the entries up to the index Applied.
	Stored  []string `json:"stored,omitempty"`
	Applied uint64   `json:"applied"`
	// SendsMail is always true. A leader of 0.7.0 stores no e-mail receiver without it.
	SendsMail bool `json:"sendsMail,omitempty"`
	// Blocked has the ports of other watchers to which it gets no new connection.
	Blocked []topology.Blocked `json:"blocked,omitempty"`
}

// SharedSettings are the keys of the leader's watcher.yaml that a new watcher gets besides those of Settings.
type SharedSettings struct {
	// Keys has the YAML of each value, by a key such as "hooks" or "mysql.ca". A dry run gets none.
	Keys map[string]string `json:"keys,omitempty"`
	// Files has the secrets, CAs and public keys that Keys names, by their names in the directory SharedFilesDir. A dry run gets no content.
	Files map[string]string `json:"files,omitempty"`
	// Checks is the leader's api.checks.
	Checks string `json:"checks,omitempty"`
	// Programs must be on the new host already: they are never sent.
	Programs []HookProgram `json:"programs,omitempty"`
	// Directories are the further stores that are directories.
	Directories []string `json:"directories,omitempty"`
}

// SharedFilesDir is the directory of SharedSettings.Files on the new host.
const SharedFilesDir = "/etc/failoverd/settings"

// HookProgram is a file that a hook runs. Argument is true if it is a script among the arguments, which need not be executable.
type HookProgram struct {
	Hook     string `json:"hook"`
	Path     string `json:"path"`
	Argument bool   `json:"argument,omitempty"`
}

// WithoutSecrets returns what a dry run gets. A hook's arguments may be secret too.
func (s *SharedSettings) WithoutSecrets() *SharedSettings {
	if s == nil {
		return nil
	}
	out := *s
	out.Keys, out.Files = nil, map[string]string{}
	for name := range s.Files {
		out.Files[name] = ""
	}
	return &out
}
