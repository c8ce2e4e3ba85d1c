package topology

import (
	"fmt"
	"time"
)

// Flush is how a master's binary log has grown since its latest commit, as it does while a large transaction is written to it.
type Flush struct {
	Bytes int64 `json:"bytes"`
	// Idle is the time since the log last grew.
	Idle Duration `json:"idle"`
}

// slowestSync is the bytes per second at which a working disk is expected to sync. A transaction may be in the page cache within a second,
// and MySQL shows nothing of how far its sync has come.
const slowestSync = 20e6

// masterFlushes returns how many bytes of a large transaction the master has written to its binary log. It is 0 if no watcher saw the log
// grow within pause, nor within the time that the sync of those bytes may take.
func (p *Assessment) masterFlushes(pause Duration) (bytes int64) {
	for _, v := range p.fresh {
		f := v.Sightings[p.master.Name].Flush
		if f.Idle < max(pause, Duration(float64(f.Bytes)/slowestSync*float64(time.Second))) {
			bytes = max(bytes, f.Bytes)
		}
	}
	return bytes
}

// flushUnknown reports whether a large transaction at the master would look like a stuck disk, because its bytes are not counted.
func (p *Assessment) flushUnknown() bool {
	for _, v := range p.fresh {
		if f := v.Sightings[p.master.Name].Facts; f != nil && f.LogUncounted {
			return true
		}
	}
	return false
}

// LargeCommit describes the large transaction behind which commits wait at the master, or returns "".
func (p *Assessment) LargeCommit() string {
	bytes := p.masterFlushes(TransferPause)
	if bytes == 0 {
		return ""
	}
	return fmt.Sprintf("%s writes a large transaction to its binary log, %d MB so far", p.master.Name, bytes/1e6)
}

// uncommitted returns how long commits have waited at the master without any ending, for whatever reason: the shortest time that a watcher
// with a recent probe reports.
func (p *Assessment) uncommitted() Duration {
	least, known := Duration(0), false
	for _, v := range p.fresh {
		if s := v.Sightings[p.master.Name]; s.Facts != nil && s.FactsAge <= maxProbeAge && (!known || s.Uncommitted < least) {
			least, known = s.Uncommitted, true
		}
	}
	return max(least, p.Stalled())
}
