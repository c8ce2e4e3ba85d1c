package follow

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/publish"
)

// fakeHolder has running work for the time busy.
type fakeHolder struct {
	busy time.Duration
	held atomic.Int32
}

func (f *fakeHolder) Hold(ctx context.Context, _ *publish.Document, _ string) (func(context.Context) error, error) {
	f.held.Add(1)
	release := func(context.Context) error { f.held.Add(-1); return nil }
	select {
	case <-time.After(f.busy):
		return release, nil
	case <-ctx.Done():
		return release, ctx.Err()
	}
}

func (f *fakeHolder) holds() int32 {
	synctest.Wait()
	return f.held.Load()
}

// holdsOf returns the holds of one target that runs on epoch 1 of shop, and a function that moves it to another epoch.
func holdsOf(f *fakeHolder) (*holdSet, func(epoch uint64)) {
	h := &holdSet{holders: map[string]Holder{"proxy": f}, applied: newAppliedConfigs([]string{"proxy"}), logger: hclog.NewNullLogger(),
		latest: map[string]*hold{}}
	runOn := func(epoch uint64) {
		head := &publish.Head{Document: &publish.Document{Version: epoch, Products: map[string]publish.Product{"shop": {Epoch: epoch}}}}
		h.applied.recordResult("proxy", head, 0, true, nil, time.Now())
	}
	runOn(1)
	return h, runOn
}

var announced = wire.Announcement{Number: 5, Product: "shop", Epoch: 1, DrainMs: 1000, HoldMs: 3_600_000}

func TestClientHoldEndsOnNewEpochCanceledSwitchoverOrTimeout(t *testing.T) {
	for name, end := range map[string]func(h *holdSet, runOn func(uint64), stop func()){
		"the new master": func(_ *holdSet, runOn func(uint64), _ func()) { runOn(2) },
		"a withdrawal": func(h *holdSet, _ func(uint64), _ func()) {
			h.apply(context.Background(), wire.Announcement{Product: "shop", Epoch: 1, Withdrawn: true})
		},
		"the follower's own limit": func(*holdSet, func(uint64), func()) { time.Sleep(wire.HoldLimit) },
		"the follower's end":       func(h *holdSet, _ func(uint64), stop func()) { stop(); h.wait() },
	} {
		for _, busy := range []time.Duration{0, time.Hour} {
			t.Run(name+", busy for "+busy.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := &fakeHolder{busy: busy}
					h, runOn := holdsOf(f)
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					h.apply(ctx, announced)
					runOn(1) // a config that moves no writer
					assert.EqualValues(t, 1, f.holds())
					end(h, runOn, stop)
					assert.Zero(t, f.holds())
				})
			})
		}
	}
}

func TestFollowerHoldsNoClientsForAlreadyReplacedMaster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeHolder{}
		h, runOn := holdsOf(f)
		runOn(2)
		<-h.apply(t.Context(), announced)
		<-h.apply(t.Context(), wire.Announcement{Product: "wiki", Epoch: 9, HoldMs: 1000})
		assert.Zero(t, f.holds())
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestFollowerReportsReadyForSwitchoverOnceClientsHaveDrained(t *testing.T) {
	for busy, want := range map[time.Duration]time.Duration{0: 0, 300 * time.Millisecond: 300 * time.Millisecond, time.Hour: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h, _ := holdsOf(&fakeHolder{busy: busy})
			ready := make(chan struct{}, 1)
			watcher := roundTrip(func(r *http.Request) (*http.Response, error) {
				var ask wire.AnnouncementsRequest
				assert.NoError(t, json.NewDecoder(r.Body).Decode(&ask))
				if ask.After == 0 {
					body, err := json.Marshal(wire.AnnouncementsReply{Announcements: []wire.Announcement{announced}})
					return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(body)))}, err
				}
				if len(ask.Ready) == 1 && ask.Ready[0] == announced.Number {
					ready <- struct{}{}
				}
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			began := time.Now()
			go (&announcementPoller{client: &http.Client{Transport: watcher}, url: "http://w1", holds: h, ready: map[string]uint64{},
				becameReady: make(chan wire.Announcement)}).run(t.Context())
			<-ready
			assert.Equal(t, want, time.Since(began))
		})
	}
}

func TestFollowerBacksOffIfWatcherCannotAnnounceSwitchovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := holdsOf(&fakeHolder{})
		asked := 0
		watcher := roundTrip(func(*http.Request) (*http.Response, error) {
			asked++
			return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		(&announcementPoller{client: &http.Client{Transport: watcher}, url: "http://w1", holds: h}).run(ctx)
		assert.InDelta(t, 5, asked, 3)
	})
}
