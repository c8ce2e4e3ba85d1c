package webservers

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/pki"
)

// pollFor has a follower take the next announcements, and say after busy that it is ready. With a negative busy it never does.
func pollFor(t *testing.T, a *Announcements, by requests.Caller, ask wire.AnnouncementsRequest,
	busy time.Duration) <-chan []wire.Announcement {
	heard := make(chan []wire.Announcement, 1)
	ask.ID = ask.Machine
	go func() {
		reply, err := a.Poll(t.Context(), by, ask)
		assert.NoError(t, err)
		heard <- reply.Announcements
		if busy < 0 || len(reply.Announcements) == 0 {
			return
		}
		time.Sleep(busy)
		ask.After = reply.Announcements[0].Number
		ask.Ready = []uint64{ask.After}
		_, err = a.Poll(t.Context(), by, ask)
		assert.NoError(t, err)
	}()
	synctest.Wait()
	return heard
}

func TestSwitchoverWaitsOnlyForWebServersOfItsProduct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAnnouncements(requests.WallClock(time.Now))
		began := time.Now()
		assert.Empty(t, a.AnnounceSwitchover(t.Context(), "blog", 1))
		assert.Zero(t, time.Since(began), "nobody listens")
		time.Sleep(wire.HoldLimit)

		heard := pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web1"}, 20*time.Millisecond)
		pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web2", Products: []string{"shop"}}, 70*time.Millisecond)
		other := pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web3", Products: []string{"wiki"}}, -1)
		bound := pollFor(t, a, requests.Caller{Identity: pki.Identity{Products: []string{"wiki"}}}, wire.AnnouncementsRequest{Machine: "web4"},
			-1)
		assert.Equal(t, "2 of 2 web servers held new connections and were idle after 70ms",
			a.AnnounceSwitchover(t.Context(), "shop", 7))
		news := <-heard
		require.Len(t, news, 1)
		assert.Equal(t, wire.Announcement{Number: news[0].Number, Product: "shop", Epoch: 7, DrainMs: 1000, HoldMs: 8000}, news[0])
		assert.Empty(t, <-other)
		assert.Empty(t, <-bound)
	})
}

func TestSilentWebServerDelaysSwitchoverOnlyUntilDrainTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAnnouncements(requests.WallClock(time.Now))
		pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web1"}, 0)
		pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web2"}, -1)
		assert.Equal(t, "1 of 2 web servers held new connections and were idle after 1s; still busy or silent: web2",
			a.AnnounceSwitchover(t.Context(), "shop", 1))

		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		assert.Contains(t, a.AnnounceSwitchover(ctx, "shop", 2), "0 of 1 web servers", "web2 is forgotten")
		assert.Equal(t, 10*time.Millisecond, time.Since(began), "a failover does not wait for an announcement")
	})
}

func TestSwitchoverCancellationReplacesItsAnnouncementThenExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAnnouncements(requests.WallClock(time.Now))
		a.AnnounceSwitchover(t.Context(), "shop", 1)
		time.Sleep(3 * time.Second)
		late := <-pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web1"}, -1)
		require.Len(t, late, 1)
		assert.Equal(t, wire.Announcement{Number: late[0].Number, Product: "shop", Epoch: 1, HoldMs: 5000}, late[0])

		next := pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web1", After: late[0].Number}, -1)
		a.WithdrawSwitchover("shop", 1)
		withdrawn := <-next
		require.Len(t, withdrawn, 1)
		assert.True(t, withdrawn[0].Withdrawn)

		time.Sleep(wire.HoldLimit)
		assert.Empty(t, <-pollFor(t, a, requests.Caller{}, wire.AnnouncementsRequest{Machine: "web2"}, -1))
	})
}

func TestWebServerWithManyProductsIsReportedOutdatedIfOneChanges(t *testing.T) {
	products := make([]string, 200)
	for i := range products {
		products[i] = "product-" + strconv.Itoa(i)
	}
	w, now := NewTracker(requests.Runner{}, nil), time.Now()
	w.versions = []configVersion{{number: 1, at: now}, {number: 2, at: now, changed: map[string]bool{"product-199": true}}}
	require.NoError(t, w.Report(FollowerID{}, wire.Report{ID: "a", Version: 1, Products: products}, now))
	listed := w.List("product-199", false, now).Followers
	require.Len(t, listed, 1)
	assert.False(t, listed[0].BehindSince.IsZero())
}
