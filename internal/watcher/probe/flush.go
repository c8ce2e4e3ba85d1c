package probe

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// flushStep is how many bytes the binary log must grow by for that to be progress. While its sync hangs, each new session can still write
// its own transaction to it, so that many bytes of each do not count. While a large transaction is written, no other one begins to.
const flushStep = 1 << 20

// flushMeter measures how a master's binary log grows while no commit ends. MySQL writes a transaction to the log at its commit, and all
// other commits wait meanwhile.
type flushMeter struct {
	from    int64     // the bytes written before the latest commit
	mark    int64     // the bytes written at grewAt, or from
	latest  int64     // the bytes written at the latest probe; 0 if that did not tell
	writers int       // the uncommitted transactions in the log at the latest probe
	grewAt  time.Time // when a probe last saw the log a flushStep longer
}

// update takes the bytes that the server has written to its binary log by the given time. committed says that a commit has ended since the
// previous probe: the next one may have been written in that time too, and is being synced now.
func (m *flushMeter) update(written int64, writers int, committed bool, at time.Time) {
	switch {
	case m.latest == 0 || written < m.latest:
		m.from, m.mark = written, written
	case committed:
		m.from, m.mark = m.latest, m.latest
	default:
		ordinary := min(int64(max(writers-m.writers, 0))*flushStep, written-m.latest)
		m.from, m.mark = m.from+ordinary, m.mark+ordinary
	}
	if m.latest, m.writers = written, writers; written-m.mark >= flushStep {
		m.mark, m.grewAt = written, at
	}
}

// flush returns what was measured, or nothing if the log has hardly grown since the latest commit.
func (m *flushMeter) flush(now time.Time) topology.Flush {
	if m.mark == m.from {
		return topology.Flush{}
	}
	return topology.Flush{Bytes: m.latest - m.from, Idle: topology.Duration(now.Sub(m.grewAt))}
}
