package control_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestAcknowledgementEndsOnceItsProblemIsOver(t *testing.T) {
	for goneFor, silent := range map[time.Duration]bool{5 * time.Second: true, 20 * time.Second: false} {
		l, ann, ctx := apitest.New(), requests.Caller{Actor: "ann"}, t.Context()
		l.AddShop("shop")
		service := apitest.NewService(l, apitest.Options{Now: l.Now})
		look := service.AcknowledgementLooks()
		pass := func(d time.Duration) {
			for ; d > 0; d -= time.Second {
				look(ctx)
				l.Pass(time.Second)
			}
		}
		pause := func() {
			_, err := service.Pause(ctx, ann, "shop", api.PauseRequest{Reason: "rack"})
			require.NoError(t, err)
		}
		pause()
		_, err := service.Acknowledge(ctx, ann, "shop", api.AckRequest{Kind: summary.Paused, Reason: "known"})
		require.NoError(t, err)
		pass(time.Minute)
		_, err = service.Resume(ctx, ann, "shop")
		require.NoError(t, err)
		pass(goneFor)
		pause()
		paused := service.Status(ctx, api.Filter{}).Products[0].Problems().Of(summary.Paused)
		require.Len(t, paused, 1)
		assert.Equal(t, silent, paused[0].Acknowledged != nil, "gone for %s", goneFor)
	}
}
