package api

// Model is the server whose configuration an empty MySQL server gets: the master or, if that does not answer, a server in rotation.
type Model struct {
	// Server is its name. It is empty if no server could be read, and Why says why.
	Server  string  `json:"server,omitempty"`
	Profile Profile `json:"profile,omitzero"`
	Why     string  `json:"why,omitempty"`
	// Later is true if the product's first server has not finished its enrollment. Repeat the request until it has.
	Later bool `json:"later,omitempty"`
}

// Profile is how a MySQL server is configured. It holds no password, and in a dry run no SQL of init_connect.
type Profile struct {
	// Variables has the global variables, the filters, and ON or OFF for each plugin that is built in.
	Variables map[string]string `json:"variables,omitempty"`
	// Sources has the VARIABLE_SOURCE of each variable that somebody has set.
	Sources map[string]string `json:"sources,omitempty"`
	// Plugins has the library of each active plugin that is not built in. Installed lists those of mysql.plugin.
	Plugins   map[string]string `json:"plugins,omitempty"`
	Installed []string          `json:"installed,omitempty"`
	// Components are the URNs of mysql.component.
	Components []string `json:"components,omitempty"`
	// AccountHosts are the host parts of its accounts.
	AccountHosts []string `json:"accountHosts,omitempty"`
	// Keyring names the active keyring component or plugin.
	Keyring string `json:"keyring,omitempty"`
	// ZoneOffsets are the minutes by which its host's time zone is ahead of UTC, in January and July of the years 2000 to 2037.
	ZoneOffsets []string `json:"zoneOffsets,omitempty"`
	// TableBytes is the size of its tables by InnoDB's statistics, or 0 if that is not known.
	TableBytes int64 `json:"tableBytes,omitempty"`
	// RootHasPassword is true if its root@localhost is known to have one.
	RootHasPassword bool `json:"rootHasPassword,omitempty"`
}
