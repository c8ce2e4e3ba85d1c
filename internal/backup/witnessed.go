package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// checkedSource is a snapshot.Source that compares the server with its master, to find stale data and errant transactions.
type checkedSource struct {
	snapshot.Source
	// log is the server's binary log, checked against the master. before has the earlier snapshots of the backup timeline, oldest first.
	log    binlog.Log
	before []snapshot.Manifest
	// seen is the server's state at the last probe.
	seen binlog.State
}

// newCheckedSource wraps the Runner's source so that it is compared with the master. before has the earlier snapshots of the timeline.
func (c *Runner) newCheckedSource(t TakeOptions, before []snapshot.Manifest) *checkedSource {
	chain := t.Latest
	if chain == nil {
		chain = func() binlog.Chain { return t.Chain }
	}
	return &checkedSource{Source: c.Source, log: c.timeline.witness.Log(c.Log, chain), before: before}
}

// Open opens a consistent read view of the server, and measures how far its data is behind the master.
func (s *checkedSource) Open(ctx context.Context, workers int) (snapshot.Point, error) {
	return s.OpenSparing(ctx, workers, nil)
}

// OpenSparing implements snapshot.SparingSource.
func (s *checkedSource) OpenSparing(ctx context.Context, workers int, untouched snapshot.Untouched) (snapshot.Point, error) {
	point, err := snapshot.OpenSparing(ctx, s.Source, workers, untouched)
	if err != nil {
		return nil, err
	}
	stale, err := s.staleness(ctx, point.About())
	if err != nil {
		return nil, errors.Join(err, point.Close())
	}
	return checkedPoint{point, stale}, nil
}

// maxCurrentAge is how far a snapshot's data may be behind and still count as current, when the server cannot prove that it is current.
const maxCurrentAge = 2 * time.Second

// staleness returns how far a snapshot's data is behind the master, or nil if it is current.
func (s *checkedSource) staleness(ctx context.Context, about snapshot.PointInfo) (*snapshot.Staleness, error) {
	server, err := s.log.State(ctx)
	if s.seen = server; err != nil || server.Behind == "" && about.Stale == nil {
		return nil, err
	}
	stale := *cmp.Or(about.Stale, &snapshot.Staleness{Why: server.Behind})
	if server.Behind != "" && server.Fresh.IsZero() && !server.Disconnected {
		stale.Current = time.Time{} // the last heartbeat may be that of a source which was behind itself
	}
	added := about.GTIDs
	for _, m := range slices.Backward(s.before) {
		if about.GTIDs.Contains(m.GTIDs) {
			added, stale.Current = added.Minus(m.GTIDs), binlog.Later(stale.Current, m.Point.Add(time.Millisecond))
			break
		}
	}
	added = added.Minus(server.Local)
	committed, err := binlog.LastCommit(ctx, s.log, server.Executed, added)
	switch stale.Current = binlog.Later(stale.Current, committed); {
	case err != nil:
		return nil, err
	case committed.IsZero() && !added.Empty(): // the Point must not be before a transaction of the snapshot
		return cmp.Or(about.Stale, &snapshot.Staleness{Why: server.Behind}), nil
	case about.Stale == nil && about.At.Sub(stale.Current) < maxCurrentAge:
		return nil, nil
	}
	return &stale, nil
}

// errantGTIDs returns the transactions of a snapshot that no master has. For a physical base, which does not call Open, it probes the
// server again.
func (s *checkedSource) errantGTIDs(ctx context.Context, point snapshot.PointInfo, physical bool) gtidset.Set {
	if physical {
		server, err := s.log.State(ctx)
		if s.seen = server; err != nil { // nobody vouches for what the server has committed since the last snapshot
			s.seen = binlog.State{Errant: point.GTIDs.OfServer(point.UUID)}
			for _, m := range s.before {
				s.seen.Errant = s.seen.Errant.Minus(m.GTIDs.Minus(m.Diverged))
			}
		}
	}
	return s.seen.Errant.Common(point.GTIDs)
}

// roleAt returns the server's replication role at the time of the snapshot, from a probe that came later. It returns "" (unknown) if the
// server is a replica but has committed as the master in between.
func (s *checkedSource) roleAt(point snapshot.PointInfo) snapshot.Role {
	if s.seen.Role == snapshot.RoleReplica && !point.GTIDs.Contains(s.seen.Executed.OfServer(point.UUID).Minus(s.seen.Local)) {
		return ""
	}
	return s.seen.Role
}

// checkedPoint is a snapshot.Point that also reports how far its data is behind the master.
type checkedPoint struct {
	snapshot.Point
	stale *snapshot.Staleness
}

// About returns the description of the snapshot's read view, including how far its data is behind the master.
func (p checkedPoint) About() snapshot.PointInfo {
	about := p.Point.About()
	about.Stale = p.stale
	return about
}
