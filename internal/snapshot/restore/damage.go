package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// DamagedError means that a restore needs a snapshot that is damaged.
type DamagedError struct {
	error
	// Resumed is true if the target server holds an unfinished restore of that snapshot.
	Resumed bool
	// Avoidable is true if there is an earlier snapshot that is not known to be damaged.
	Avoidable bool
}

// Unwrap returns the cause.
func (e *DamagedError) Unwrap() error { return e.error }

// wrapDamaged wraps an error from loading m in a DamagedError, if it reports damage. resumed is true if the target holds an unfinished
// restore of m.
func (s *chooser) wrapDamaged(err error, m snapshot.Manifest, resumed bool) error {
	if m.ID == "" || !errors.Is(err, snapshot.ErrDamaged) {
		return err
	}
	return &DamagedError{error: err, Resumed: resumed, Avoidable: s.fallbackSnapshot(m) != ""}
}

// shouldSkip reports whether a restore skips a snapshot that is marked as damaged. It does not if another store may have the damaged
// piece, or if no binary log is requested: the wanted tables may be intact.
func (s *chooser) shouldSkip(h snapshot.StoredSnapshot) bool {
	return h.Damage != "" && h.Logical() && len(h.Stores) == 1 && !s.SnapshotOnly && s.fallbackSnapshot(h.Manifest) != ""
}

// fallbackSnapshot returns the ID of a snapshot to use if m is damaged. It prefers an earlier logical snapshot that shares no data with m.
// Otherwise it takes the full snapshot that m builds on, which shares no delta with m. It returns "" if there is neither.
func (s *chooser) fallbackSnapshot(m snapshot.Manifest) (id string) {
	for _, h := range slices.Backward(s.snapshots) {
		if h.Logical() && h.Damage == "" && h.Point.Before(m.Point) && s.isCandidate(h.Manifest) {
			if id = h.ID; h.Point.Before(m.FullAt) || m.Full {
				break
			}
		}
	}
	return id
}

// SkippedDamage returns a sentence that names the damaged snapshot that the restore skips, or "" if there is none.
func (c Choice) SkippedDamage() string {
	if c.skippedID == "" || c.History == nil {
		return ""
	}
	return fmt.Sprintf("snapshot %s is damaged, so the restore takes %s and the binary log after it", c.skippedID, c.Manifest.ID)
}
