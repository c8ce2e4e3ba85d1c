// Package snapshot makes exact backups of a whole server and keeps them in object stores:
// it takes them, stores, checks and copies them, and sweeps what has expired. It knows
// rows, chunks, packs and manifests; what it needs of a MySQL server is behind interfaces.
package snapshot

import "errors"

// ErrDamaged means that stored data differs from what was written.
var ErrDamaged = errors.New("content is not what was written")
