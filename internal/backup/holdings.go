package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Holdings lists the snapshots and the binary log in a product's stores, from which the restorable time ranges are computed.
type Holdings struct {
	// line is the sequence of backup timelines that a restore follows by default, nil if that is not known.
	line      snapshot.Lineage
	snapshots []snapshot.StoredSnapshot // the oldest first
	logs      map[string]binlog.Extent  // by store
	// unknown is the first reason why the listing is incomplete, or "".
	unknown string
	keyless wire.Keyless
}

// ReadHoldings lists the binary log in each store. The result also has held, the stored snapshots, and unread, the errors of listing them.
func ReadHoldings(ctx context.Context, r *snapshot.Repository, held []snapshot.StoredSnapshot, unread []error) Holdings {
	timelines, _ := r.Timelines(ctx) // the holdings say if there are none
	return readHoldings(ctx, r, timelines, held, unread, binlog.ReadExtent)
}

// extentReader returns which parts of the binary log one store holds, for the given timelines.
type extentReader func(context.Context, *snapshot.Repository, snapshot.NamedStore, snapshot.Lineage, ...gtidset.Set) (binlog.Extent, error)

// readHoldings lists each store's binary log with read. The result also has held, the snapshots, and unread, the errors of listing them.
func readHoldings(ctx context.Context, r *snapshot.Repository, timelines snapshot.Timelines, held []snapshot.StoredSnapshot, unread []error,
	read extentReader) Holdings {
	h := Holdings{snapshots: held, logs: map[string]binlog.Extent{}}
	var line snapshot.Lineage
	if timelines != nil {
		line, _ = timelines.Lineage(0)
	}
	if line != nil && line.Last().Doubt != "" && line.Last().Parent != 0 {
		line, _ = timelines.Lineage(line.Last().Parent)
	}
	if line == nil {
		h.unknown = "the timelines cannot be read"
		return h
	}
	if h.line = line; len(unread) > 0 {
		h.unknown = "not all snapshots can be read"
	}
	logical, base := h.starts()
	if base.ID == "" {
		base = logical
	}
	for _, p := range r.Stores {
		if log, err := read(ctx, r, p, line, logical.GTIDs, base.GTIDs); err != nil {
			h.unknown = cmp.Or(h.unknown, "the binary log in store "+p.Name+" cannot be read")
		} else {
			h.logs[p.Name] = log
		}
	}
	return h
}

// Reach returns the latest time that can be restored from snapshot m and the binary log. It is zero if a restore would not choose m by
// default, for example because m is damaged or holds transactions that a failover lost.
func (h Holdings) Reach(m snapshot.Manifest) time.Time {
	if !h.isRestorable(m) {
		return time.Time{}
	}
	_, until := h.reach(m)
	return until
}

func (h Holdings) isRestorable(m snapshot.Manifest) bool {
	return h.line != nil && h.line.Last().Doubt == "" && m.Damage == "" && m.Diverged.Empty() && h.line.Holds(m) && !h.isKeyless(m)
}

// isKeyless reports whether nobody is known to hold the key that a restore from this snapshot needs.
func (h Holdings) isKeyless(m snapshot.Manifest) bool {
	return h.keyless == wire.KeylessAll || (h.keyless == wire.KeylessEarlier && m.Sealed())
}

// isKeylessID does the same for the snapshot with this ID.
func (h Holdings) isKeylessID(id string) bool {
	return slices.ContainsFunc(h.snapshots, func(m snapshot.StoredSnapshot) bool { return m.ID == id && h.isKeyless(m.Manifest) })
}

// reach returns how far the binary log takes a snapshot.
func (h Holdings) reach(m snapshot.Manifest) (has gtidset.Set, until time.Time) {
	has, until = m.GTIDs, m.Point
	for grown := true; grown; {
		grown = false
		for _, log := range h.logs {
			for _, span := range log.Spans {
				if !has.Contains(span.From) || m.Started.Before(log.Damaged) {
					continue
				}
				if until = binlog.Later(until, span.Until); !has.Contains(span.To) {
					has, grown = has.Union(span.To), true
				}
			}
		}
	}
	return has, until
}

// maxWindows is the most restorable time ranges that a report lists.
const maxWindows = 4

// Restorable returns the restorable time ranges and the state of encryption, as status, the panel and "backup ls" show them.
func (h Holdings) Restorable() wire.Restorable {
	r := wire.Restorable{Encryption: h.encryption(), Windows: []wire.Window{}, Unknown: h.unknown}
	for _, log := range h.logs {
		if log.Untold {
			r.Unknown = cmp.Or(r.Unknown, "a part of the binary log is damaged, or older than release 0.3.0")
		}
	}
	var keylessUntil time.Time
	for _, m := range h.snapshots {
		if h.isKeyless(m.Manifest) {
			r.Keyless++
			keylessUntil = m.Point
		}
	}
	for _, m := range h.snapshots {
		until := h.Reach(m.Manifest)
		if until.IsZero() || m.Physical { // not every restore can use a physical base
			continue
		}
		r.Oldest, r.Newest = cmp.Or(r.Oldest, m.Point), m.Point
		switch last := len(r.Windows) - 1; {
		case m.Point.Before(keylessUntil): // it is not known from where on its log has the lost key
			r.Snapshots++
		case last >= 0 && !m.Point.After(r.Windows[last].To):
			r.Windows[last].To = binlog.Later(until, r.Windows[last].To)
		case until.After(m.Point):
			r.Windows = append(r.Windows, wire.Window{From: m.Point, To: until})
		default:
			r.Snapshots++
		}
	}
	r.EarlierWindows = max(0, len(r.Windows)-maxWindows)
	r.Windows = r.Windows[r.EarlierWindows:]
	return r
}

// encryption reports whether all, some or none of the backups are encrypted. Unusable snapshots count too: they still expose their rows.
func (h Holdings) encryption() wire.EncryptedPart {
	var encrypted, plain bool
	for _, m := range h.snapshots {
		encrypted, plain = encrypted || m.Encrypted, plain || !m.Encrypted
	}
	for _, log := range h.logs {
		encrypted, plain = encrypted || log.Encrypted, plain || log.Plain
	}
	switch {
	case encrypted && plain:
		return wire.PartlyEncrypted
	case plain:
		return wire.NotEncrypted
	case encrypted && h.unknown == "":
		return wire.Encrypted
	}
	return wire.EncryptionUnknown
}

// withShipped returns the holdings plus the binary log that was shipped to a store since they were listed.
func (h Holdings) withShipped(store string, shipped Shipped) Holdings {
	log, listed := h.logs[store]
	if !listed || shipped.Timeline.Number != h.line.Last().Number {
		return h
	}
	added := binlog.Span{From: shipped.Run.Needs, To: shipped.GTIDs, Until: shipped.Recorded}
	for _, span := range log.Spans { // the run may have begun with segments that have expired
		added.From = added.From.Union(span.From)
	}
	log.Spans = append(slices.Clip(log.Spans), added)
	if len(shipped.Marks) > 0 { // they are the later ones
		earlier := slices.DeleteFunc(slices.Clone(log.Marks), func(m binlog.Mark) bool { return m.GTIDs.Contains(shipped.Marks[0].GTIDs) })
		log.Marks = append(earlier, shipped.Marks...)
	}
	log.Encrypted, log.Plain = log.Encrypted || shipped.Encrypted, log.Plain || !shipped.Encrypted
	h.logs = maps.Clone(h.logs)
	h.logs[store] = log
	return h
}
