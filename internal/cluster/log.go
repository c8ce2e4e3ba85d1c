package cluster

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// quietLogger lowers Raft's routine log messages to debug level. Elections, unreachable peers and refused votes repeat many times a second
// while a peer is down; the node logs each change once instead.
type quietLogger struct{ hclog.Logger }

// newQuietLogger returns a logger for the Raft library that lowers its routine messages to debug level.
func newQuietLogger(log hclog.Logger) hclog.Logger { return quietLogger{log.Named("raft")} }

// routineErrors lists the messages that Raft logs as errors when a peer is only unreachable.
var routineErrors = map[string]bool{
	"failed to heartbeat to":                    true,
	"failed to appendEntries to":                true,
	"failed to make requestVote RPC":            true,
	"failed to make RequestVote RPC":            true,
	"failed to decode incoming command":         true,
	"failed to flush response":                  true,
	"failed to pipeline appendEntries":          true,
	"failed to start pipeline replication to":   true,
	"failed to send snapshot to":                true,
	"failed to accept connection":               true,
	"peer has newer term, stopping replication": true,
}

func (q quietLogger) Info(msg string, args ...any) { q.Logger.Debug(msg, args...) }
func (q quietLogger) Warn(msg string, args ...any) { q.Logger.Debug(msg, args...) }

func (q quietLogger) Error(msg string, args ...any) {
	if routineErrors[msg] {
		q.Logger.Debug(msg, args...)
		return
	}
	q.Logger.Error(msg, args...)
}

func (q quietLogger) With(args ...any) hclog.Logger { return quietLogger{q.Logger.With(args...)} }

// logClusterChanges logs the leader and the unreachable members, one line per change.
func (n *Node) logClusterChanges() {
	seen := make(chan raft.Observation, 64)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.FailedHeartbeatObservation, raft.ResumedHeartbeatObservation:
			return true
		}
		return false
	})
	n.raft.RegisterObserver(observer)
	n.workers.Go(func() {
		defer n.raft.DeregisterObserver(observer)
		away := map[raft.ServerID]bool{}
		leader := raft.ServerID("")
		for {
			select {
			case <-n.done:
				return
			case o := <-seen:
				switch what := o.Data.(type) {
				case raft.LeaderObservation:
					clear(away)
					if what.LeaderID != "" && what.LeaderID != leader {
						leader = what.LeaderID
						n.log.Info("leader changed", "leader", string(leader))
					}
				case raft.FailedHeartbeatObservation:
					if !away[what.PeerID] {
						away[what.PeerID] = true
						n.log.Warn("watcher out of reach", "peer", string(what.PeerID), "silent_for", time.Since(what.LastContact).Round(time.Millisecond))
					}
				case raft.ResumedHeartbeatObservation:
					if away[what.PeerID] {
						delete(away, what.PeerID)
						n.log.Info("watcher back in reach", "peer", string(what.PeerID))
					}
				}
			}
		}
	})
}
