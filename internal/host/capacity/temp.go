package capacity

import (
	"cmp"
	"os"
)

// LargeTempDir returns the directory for large temporary files: TMPDIR, or else /var/tmp, because /tmp is often small or in memory.
func LargeTempDir() string { return cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") }
