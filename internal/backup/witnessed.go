package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology"
)

// checkedSource is a snapshot.Source that compares the server with its master, to find stale data and errant transactions.
type checkedSource struct {
	snapshot.Source
	// log is witnessed, and before are the snapshots of the timeline, the oldest first.
	log    binlog.Log
	before []snapshot.Manifest
	// seen is the server at the last probe.
	seen binlog.State
}

// newCheckedSource wraps the Runner's source so that it is compared with the master. before are the timeline's snapshots.
func (c *Runner) newCheckedSource(t TakeOptions, before []snapshot.Manifest) *checkedSource {
	chain := t.Latest
	if chain == nil {
		chain = func() binlog.Chain { return t.Chain }
	}
	return &checkedSource{Source: c.Source, log: c.placing.witness.Log(c.Log, chain), before: before}
}

// Open implements snapshot.Source.
func (s *checkedSource) Open(ctx context.Context, workers int) (snapshot.Point, error) {
	point, err := s.Source.Open(ctx, workers)
	if err != nil {
		return nil, err
	}
	stale, err := s.staleness(ctx, point.About())
	if err != nil {
		return nil, errors.Join(err, point.Close())
	}
	return checkedPoint{point, stale}, nil
}

// maxCurrentAge is the age up to which data counts as current although the server cannot prove that.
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
func (s *checkedSource) errantGTIDs(ctx context.Context, point snapshot.PointInfo, physical bool) topology.GTIDSet {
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

// roleAt returns the server's replication role when the snapshot was taken. The last probe came later, so the role is "" for a replica
// that has committed as the master since.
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

// About implements snapshot.Point.
func (p checkedPoint) About() snapshot.PointInfo {
	about := p.Point.About()
	about.Stale = p.stale
	return about
}
