package conn

// The accounts that a new server has, as lists for IN.
const (
	// InternalUsers are locked, and the server makes them by itself.
	InternalUsers = `'mysql.sys', 'mysql.session', 'mysql.infoschema', 'percona.telemetry'`
	// HostUsers are those by which a host's root and its package's scripts log in.
	HostUsers = `'root', 'debian-sys-maint'`
)

// IsBuiltInAccount is true for a row of mysql.user that comes with MySQL or its package.
const IsBuiltInAccount = `(Host = 'localhost' AND User IN (` + HostUsers + `, ` + InternalUsers + `))`
