package backup

import (
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Shipped is the progress of binary log shipping to one store, with the log's backup timeline and whether it is encrypted.
type Shipped struct {
	binlog.Shipped
	Timeline  snapshot.Timeline
	Encrypted bool
}

// RestoreStart describes the snapshot that a restore from one store would start with.
type RestoreStart struct {
	GTIDs gtidset.Set
	Point time.Time // the time that the snapshot's data is from
	// Damage describes the damage that verification has found in the binary log after the snapshot, or is empty.
	Damage string
}

// recoveryPoint returns the latest time that can be restored from a store, or zero if that is not known. If a restore cannot reach the end
// of the binary log, gap has the reason. base is nil if the store has no snapshot of the current timeline.
func recoveryPoint(base *RestoreStart, log Shipped) (at time.Time, gap string) {
	switch {
	case log.Timeline.Doubt != "":
		return log.Timeline.Trusted, "later backups may lack rows, for the dump slave's data is doubted: " + log.Timeline.Doubt
	case base == nil:
		return time.Time{}, log.Run.Gap
	case base.Damage != "":
		return base.Point, base.Damage
	case base.GTIDs.Contains(log.Run.Needs):
		return log.Until, ""
	case log.Run.Gap == "":
		return base.Point, "the stored binary log begins after the newest snapshot"
	case log.Run.Until.IsZero():
		return base.Point, log.Run.Gap
	}
	return log.Run.Until, log.Run.Gap
}

// damagedLog records the damage that a scrub found in a store's binary log, and when.
type damagedLog struct {
	at  time.Time
	why string
}

// recordLogDamage records that a restore from the newest snapshot in the store named place would fail in the binary log. The store's latest
// restorable time then stops advancing, and a new snapshot starts.
func (c *Runner) recordLogDamage(place string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logDamage == nil {
		c.logDamage = map[string]damagedLog{}
	}
	c.logDamage[place] = damagedLog{time.Now(), err.Error()}
}

// restoreStartOf describes snapshot m in the store named place as the start of a restore, with any known damage to the log after m.
func (c *Runner) restoreStartOf(place string, m snapshot.Manifest) *RestoreStart {
	c.mu.Lock()
	defer c.mu.Unlock()
	base := &RestoreStart{GTIDs: m.GTIDs, Point: m.Point}
	if damage := c.logDamage[place]; m.Started.Before(damage.at) {
		base.Damage = damage.why
	}
	return base
}
