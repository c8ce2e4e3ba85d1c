package panel

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/memo"
)

// readings are what pages show beside the snapshot. All who look at the same server or product share one request, and no open
// page waits for it.
type readings struct {
	details *memo.Cache[api.ServerDetails]
	trends  *memo.Cache[api.Trends]
}

func newReadings() readings {
	const every, timeout = lookEvery / 2, 3 * time.Second // so each snapshot starts a request
	return readings{
		details: &memo.Cache[api.ServerDetails]{Every: every, Retry: every, Timeout: timeout, Wait: leaderWithin},
		trends:  &memo.Cache[api.Trends]{Every: every, Retry: every, Timeout: timeout, Wait: every},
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

// readingTooOld is the age from which a reading is not shown as the present.
const readingTooOld = 5 * time.Second

// whyNotCurrent says why a reading does not show the present, and is empty when it does. what names its content.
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
