package panel

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/memo"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// readings caches the API responses that pages need beside the status. All viewers of a server or product share one request, and no open
// page waits for it.
type readings struct {
	details *memo.Cache[api.ServerDetails]
	trends  *memo.Cache[api.Trends]
	// promotions are read once for each epoch of a product.
	promotions *memo.Cache[[]topology.Promotion]
}

func newReadings() readings {
	const every, timeout = lookEvery / 2, 3 * time.Second // so each snapshot starts a request
	return readings{
		details:    &memo.Cache[api.ServerDetails]{Every: every, Retry: every, Timeout: timeout, Wait: leaderWithin},
		trends:     &memo.Cache[api.Trends]{Every: every, Retry: every, Timeout: timeout, Wait: every},
		promotions: &memo.Cache[[]topology.Promotion]{Every: time.Hour, Retry: timeout, Timeout: timeout, Wait: 2 * lookApart},
	}
}

func (v *visit) detailsOf(product, server string) memo.Reading[api.ServerDetails] {
	return v.readings.details.Get(v.Context(), serverURL(product, server), func(ctx context.Context) (api.ServerDetails, error) {
		return v.Client.ServerDetails(ctx, product, server)
	})
}

func (v *visit) trendsOf(product string) memo.Reading[api.Trends] {
	return v.readings.trends.Get(v.Context(), product, func(ctx context.Context) (api.Trends, error) {
		return v.Client.Trends(ctx, product)
	})
}

// promotionsOf returns the promotions to mark in a product's graphs, oldest first. The latest comes from the status, so it shows at
// once; earlier ones come from the history.
func (v *visit) promotionsOf(p product) []topology.Promotion {
	if p.Last == nil || v.now.at.Sub(p.Last.At) > time.Hour { // no graph is longer
		return nil
	}
	earlier := v.readings.promotions.Get(v.Context(), fmt.Sprint(p.Name, " ", p.Last.Epoch),
		func(ctx context.Context) (out []topology.Promotion, err error) {
			entries, err := v.Client.History(ctx, p.Name, journal.HistoryKept)
			for _, e := range entries {
				if e.Promoted() && e.Epoch < p.Last.Epoch {
					began := e.At.Add(-time.Duration(e.Ms) * time.Millisecond)
					out = append(out, topology.Promotion{Epoch: e.Epoch, Kind: e.What, From: e.From, To: e.To, At: began})
				}
			}
			return out, err
		})
	return append(slices.Clip(earlier.Value), *p.Last)
}

// readingTooOld is the age at which a cached API response is no longer shown as current.
const readingTooOld = 5 * time.Second

// whyNotCurrent explains why a cached API response is missing or old, and returns "" if it is current. what names its content.
func whyNotCurrent[V any](r memo.Reading[V], what string) string {
	switch {
	case r.Err != nil && errorOf(r.Err).Code == api.Refused: // the client's word for a route that a watcher does not know
		return fmt.Sprintf("The leading watcher runs an earlier release, which has no %s. Upgrade the watchers.", what)
	case r.At.IsZero() && r.Err != nil:
		return fmt.Sprintf("The watchers give no %s: %s", what, errorOf(r.Err).Message)
	case r.At.IsZero():
		return fmt.Sprintf("The watchers have given no %s yet.", what)
	case time.Since(r.At) > readingTooOld:
		return fmt.Sprintf("These %s are %s old: the watchers have given none since.", what, api.Seconds(time.Since(r.At).Milliseconds()))
	}
	return ""
}
