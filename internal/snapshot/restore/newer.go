package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// newerSnapshot is the newest snapshot before the wanted point, if the restore starts from an older one. Comparing with it is the only way
// to find changes in between that were not logged, for example with sql_log_bin = 0.
type newerSnapshot struct {
	snapshot.Manifest
	schema snapshot.Schema
	// redefined are the differences between its definitions and those of the older snapshot. The binary log may explain them.
	redefined []Difference
	// drifted lists the tables in which a snapshot after the older one found unlogged row changes.
	drifted []snapshot.TableID
	// unproved has the tables whose rows no snapshot after the older one has checked against the binary log.
	unproved     map[snapshot.TableID]bool
	checkedBytes int64 // for estimates
}

// findNewer sets c.newer if the replay passes a snapshot whose definitions can be read.
func (s *chooser) findNewer(ctx context.Context, c *Choice) error {
	var passed []snapshot.StoredSnapshot
	for _, h := range s.snapshots {
		later := h.Point.After(c.Manifest.Point) || !h.GTIDs.Equal(c.Manifest.GTIDs) // a base is dated by the end of its copy
		if later && s.isCandidate(h.Manifest) && h.GTIDs.Contains(c.Manifest.GTIDs) && c.Reaches().Contains(h.GTIDs) {
			passed = append(passed, h)
		}
	}
	for last, h := range slices.Backward(passed) {
		n := &newerSnapshot{unproved: map[snapshot.TableID]bool{}, checkedBytes: CheckedBytes(c.Manifest, passed)}
		from, m, err := s.loadIgnoringDamage(ctx, h)
		if err == nil {
			n.Manifest, n.Damage = m, h.Damage
			n.schema, err = snapshot.LoadSchema(ctx, from.Store, c.codec, m)
		}
		if snapshot.IsDamage(err) || errors.Is(err, snapshot.ErrNoIdentity) {
			s.repository.Tell(fmt.Errorf("the restore is not compared with snapshot %s: %w", h.ID, err))
			continue
		} else if err != nil {
			return err
		}
		older, err := c.Schema(ctx)
		if snapshot.IsDamage(err) { // the restore reports it
			return nil
		} else if err != nil {
			return err
		}
		n.redefined = compareDefinitions(n.schema, older, sameSeries(n.Version, c.Manifest.Version))
		s.findUnverifiedTables(ctx, n, c.Manifest, passed[:last+1])
		c.newer = n
		break
	}
	return nil
}

// sameSeries reports whether two MySQL versions belong to the same release series, such as 8.4.
func sameSeries(a, b string) bool { return mysqlversion.SeriesOf(a) == mysqlversion.SeriesOf(b) }

// loadIgnoringDamage loads a manifest even if its snapshot lacks some stored rows. Its definitions and row hashes are still right.
func (s *chooser) loadIgnoringDamage(ctx context.Context, h snapshot.StoredSnapshot) (snapshot.NamedStore, snapshot.Manifest, error) {
	h.Damage = ""
	return s.repository.Load(ctx, h)
}

// findUnverifiedTables records in n the tables whose rows no snapshot since older has checked against the binary log. A snapshot checks a
// table, or derives it from the log, unless it had to read the table in full. passed lists the snapshots after older that the replay
// passes.
func (s *chooser) findUnverifiedTables(ctx context.Context, n *newerSnapshot, older snapshot.Manifest, passed []snapshot.StoredSnapshot) {
	var before snapshot.Manifest
	for _, h := range s.snapshots {
		if h.Logical() && !h.Point.After(older.Point) {
			before = h.Manifest
		}
	}
	all := false
	for _, h := range passed {
		if h.Physical {
			continue
		}
		n.drifted = append(n.drifted, h.Drifted...)
		switch {
		case all:
		case h.Full: // a service that takes no incremental snapshots compares nothing
			all = h.UUID != before.UUID || before.Full && n.Full
		case h.Parent != before.ID:
			all = true
		default:
			_, m, err := s.loadIgnoringDamage(ctx, h)
			all = err != nil
			for _, t := range m.Tables {
				n.unproved[t.TableID] = n.unproved[t.TableID] || t.Method == string(snapshot.ByWhole)
			}
		}
		before = h.Manifest
	}
	for _, d := range n.redefined {
		n.unproved[d.id] = true
	}
	for _, t := range n.schema.Tables {
		n.unproved[t.ID()] = n.unproved[t.ID()] || all || slices.Contains(n.drifted, t.ID())
	}
	maps.DeleteFunc(n.unproved, func(_ snapshot.TableID, unproved bool) bool { return !unproved || n.Physical }) // a base has no sums
}

// settings returns the recorded server settings, updated to the wanted point from the newer snapshot. SET GLOBAL is not in the binary log.
func (c Choice) settings(recorded map[string]string) map[string]string {
	if c.newer == nil || !sameSeries(c.newer.Version, c.Manifest.Version) {
		return recorded
	}
	now := map[string]string{}
	maps.Copy(now, recorded)
	for name, value := range c.newer.schema.Settings {
		switch name {
		case "lower_case_table_names", "innodb_page_size", "innodb_data_file_path": // the data was written with these
		case "partial_revokes": // the older accounts may have some
			if recorded[name] != "ON" {
				now[name] = value
			}
		default:
			now[name] = value
		}
	}
	return now
}
