package probe

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// sourceSilenceMeter measures, by the watcher's monotonic clock, how long a replica has heard nothing from its source. The replica's own
// figure uses its wall clock. If that clock is set back, the figure hides a frozen source until the clock has caught up.
type sourceSilenceMeter struct {
	source, signs string    // the source's address, and a value that changes whenever it sends anything
	since         time.Time // when either of them last changed
}

// These bound how far the silence that a replica reports may differ from the measured one: it may be longer by
// the time between two probes plus a heartbeat, but hardly shorter.
const (
	clockSlackMore = 2*StatusProbeInterval + time.Second
	clockSlackLess = 300 * time.Millisecond
)

// corrected returns the replication link with Silence (the time since the source last sent anything) replaced by the measured value, if the
// replica's own figure is implausible. Otherwise it returns the link unchanged.
func (h *sourceSilenceMeter) corrected(link *topology.Link, at time.Time) *topology.Link {
	if link == nil || link.Signs == "" {
		*h = sourceSilenceMeter{}
		return link
	}
	if h.source != link.SourceAddr || h.signs != link.Signs {
		first := h.source != link.SourceAddr
		*h = sourceSilenceMeter{source: link.SourceAddr, signs: link.Signs, since: at}
		if first {
			return link // nothing to hold it against yet
		}
	}
	seen, said := at.Sub(h.since), link.Silence.Std()
	if said >= seen-clockSlackLess && said <= seen+clockSlackMore {
		return link
	}
	corrected := *link
	corrected.Silence = topology.Duration(seen)
	return &corrected
}
