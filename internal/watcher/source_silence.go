package watcher

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// sourceSilenceMeter measures, by the watcher's monotonic clock, how long a replica has heard nothing from its source. The replica's own
// figure uses its wall clock: after that is set back, it would seem to hear a frozen source for as long.
type sourceSilenceMeter struct {
	source, signs string
	since         time.Time
}

// These bound how far the silence that a replica reports may differ from the measured one: it may be longer by
// the time between two probes plus a heartbeat, but hardly shorter.
const (
	clockSlackMore = 2*StatusProbeInterval + time.Second
	clockSlackLess = 300 * time.Millisecond
)

// corrected returns the link with the measured Silence if the replica's own figure is implausible, and otherwise unchanged.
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
