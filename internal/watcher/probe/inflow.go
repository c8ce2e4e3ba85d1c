package probe

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// receiveRateMeter measures how fast a large transaction arrives at a replica. MySQL records only its start and end and sends no heartbeat
// in between, so the replica itself reports a silent source.
type receiveRateMeter struct {
	source   string    // the address of the replica's source
	bytes    int64     // the I/O thread's byte count at the latest probe, 0 between large transactions
	movedAt  time.Time // when bytes last grew
	from     int64     // the byte count at fromTime, from which the next rate is measured
	fromTime time.Time
	rate     int64 // bytes per second
}

// minRateWindow is the shortest time over which a replica's receive rate is measured, after the first measurement.
const minRateWindow = time.Second

// update takes the state of a replica's connection to its source (link), as probed at the given time. It returns the link with its receive
// rate, and with Silence counted from the last received byte.
func (f *receiveRateMeter) update(link *topology.Link, at time.Time) *topology.Link {
	if link == nil || link.IO != topology.On {
		*f = receiveRateMeter{}
		return link
	}
	if link.SourceAddr != f.source || link.Bytes > 0 && link.Bytes < f.bytes { // another connection
		*f = receiveRateMeter{source: link.SourceAddr}
	}
	first := link.Bytes > 0 && f.bytes == 0
	switch apart := at.Sub(f.fromTime); {
	case first:
		f.from, f.fromTime = link.Bytes, at
	case link.Bytes > f.bytes:
		f.movedAt = at
		if apart >= minRateWindow || f.rate == 0 && apart >= stalledProbeInterval {
			f.rate = max(int64(float64(link.Bytes-f.from)/apart.Seconds()), 1)
			f.from, f.fromTime = link.Bytes, at
		}
	}
	if f.bytes = link.Bytes; at.Sub(f.movedAt) > topology.TransferPause.Std() {
		f.rate = 0
	}
	if f.rate == 0 && link.Bytes == 0 {
		return link
	}
	measured := *link
	measured.Inflow, measured.Writing = f.rate, link.Writing && !first // one look cannot tell a write that hangs from one of many
	if !f.movedAt.IsZero() {
		measured.Silence = min(link.Silence, topology.Duration(at.Sub(f.movedAt)))
	}
	return &measured
}
