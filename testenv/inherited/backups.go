package inherited

// notYetForBackups are the traits at which a backup or a restore still fails. A bed with backups goes without them.
var notYetForBackups = []string{
	"view-of-dropped-table",
	"view-of-dropped-column",
	"view-of-dropped-database",
	"view-broken-by-collation",
	"half-converted-key",
	"grants-on-dropped-things",
	"native-passwords",
	"events",
	"one-tablespace",
}
