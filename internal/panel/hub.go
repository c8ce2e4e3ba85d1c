package panel

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// statusSnapshot is the immutable status of all products and watchers, as fetched from the API at one moment.
type statusSnapshot struct {
	// number is the snapshot's sequence number in this process.
	number uint64
	api.Status
	at time.Time
	// tried is the time of the latest request to the watchers, or of its timeout.
	tried time.Time
	// led is when a leader answered last, zero when none did yet.
	led time.Time
	// lost is the error if no watcher answered the latest request. The snapshot then holds an older status.
	lost string
	// zones are all zones, sorted.
	zones []string
	// products lists all products, those that need an operator first.
	products []product
}

// product returns the product with this name, and whether it exists.
func (s *statusSnapshot) product(name string) (product, bool) {
	at := slices.IndexFunc(s.products, func(p product) bool { return p.Name == name })
	if at < 0 {
		return product{}, false
	}
	return s.products[at], true
}

// ageMs returns the status's age, or -1 if none was fetched. It also checks the wall clock, which runs on while a laptop sleeps.
func (s *statusSnapshot) ageMs(now time.Time) int64 {
	if s.at.IsZero() {
		return -1
	}
	return max(now.Sub(s.at), now.Round(0).Sub(s.at)).Milliseconds()
}

// statusPoller fetches the watchers' status for all open pages together: whenever the journal changes, and otherwise once a second. It
// polls only while a page is open.
type statusPoller struct {
	Config
	// boot identifies this process, so that its snapshot numbers are not confused with those from before a restart.
	boot   string
	asking chan struct{} // full during a fetch, so that concurrent callers share its result

	mu     sync.Mutex
	latest *statusSnapshot
	next   chan struct{}      // closed when there is another snapshot
	pages  int                // the number of open pages
	stop   context.CancelFunc // ends the polling
}

const (
	// pollEvery is how often the status is fetched while nothing changes. minPollGap is the shortest time between two fetches.
	pollEvery  = time.Second
	minPollGap = 50 * time.Millisecond
	// leaderTimeout is how long the leader may take to answer. After that, any watcher is asked for its local status.
	leaderTimeout     = 1500 * time.Millisecond
	anyWatcherTimeout = time.Second
)

func newStatusPoller(cfg Config) *statusPoller {
	return &statusPoller{Config: cfg, boot: rand.Text()[:8], latest: &statusSnapshot{lost: "no watcher was asked yet"},
		asking: make(chan struct{}, 1), next: make(chan struct{})}
}

// current returns the latest status snapshot, and a channel that is closed when a newer one exists.
func (h *statusPoller) current() (*statusSnapshot, <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.latest, h.next
}

// get returns a status snapshot that is not older than atMost. With 0 it always fetches a new one.
func (h *statusPoller) get(ctx context.Context, atMost time.Duration) *statusSnapshot {
	called := h.Now()
	h.asking <- struct{}{}
	defer func() { <-h.asking }()
	last, _ := h.current()
	if enough := called.Add(-atMost); last.tried.After(enough) && last.tried.After(enough.Round(0)) { // by both clocks: see ageMs
		return last
	}
	next := h.fetchSnapshot(context.WithoutCancel(ctx), *last)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.latest = next
	close(h.next)
	h.next = make(chan struct{})
	return next
}

// fetchSnapshot builds the next snapshot from the leader's status, or from any watcher's if no leader answers. last is the previous
// snapshot.
func (h *statusPoller) fetchSnapshot(ctx context.Context, last statusSnapshot) *statusSnapshot {
	next := last
	next.number++
	asked := h.Now()
	status, err := h.fetchStatus(ctx, cmp.Or(h.leaderWithin, leaderTimeout), false)
	if err != nil {
		status, err = h.fetchStatus(ctx, anyWatcherTimeout, true)
	}
	if err != nil {
		next.lost, next.tried = err.Error(), h.Now()
		return &next
	}
	next.Status, next.at, next.tried, next.lost, next.products = status, asked, asked, "", productsByUrgency(status)
	if status.Leads {
		next.led = asked
	}
	next.zones = nil
	for _, p := range status.Products {
		for _, s := range p.Servers {
			if at, found := slices.BinarySearch(next.zones, s.Zone); !found {
				next.zones = slices.Insert(next.zones, at, s.Zone)
			}
		}
	}
	return &next
}

// fetchStatus fetches the status, with the timeout within. If local is true, any watcher may answer, and otherwise only the leader.
func (h *statusPoller) fetchStatus(ctx context.Context, within time.Duration, local bool) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return h.Client.Status(api.LimitedTo(ctx, h.limit), local)
}

// subscribe registers an open page, and starts polling for the first one. The caller must call closed when the page closes.
func (h *statusPoller) subscribe() (closed func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pages++; h.pages == 1 {
		ctx, stop := context.WithCancel(context.Background())
		h.stop = stop
		go h.run(ctx)
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.pages--; h.pages == 0 {
			h.stop()
		}
	}
}

// run polls the status until ctx ends, which happens when the last page is closed.
func (h *statusPoller) run(ctx context.Context) {
	moved := make(chan struct{}, 1)
	go h.watchJournal(ctx, moved)
	for ctx.Err() == nil {
		h.get(ctx, 0)
		retry.Sleep(ctx, minPollGap)
		retry.SleepOrWake(ctx, pollEvery-minPollGap, moved)
	}
}

// watchJournal signals on moved whenever the journal changes, until ctx ends.
func (h *statusPoller) watchJournal(ctx context.Context, moved chan<- struct{}) {
	for ctx.Err() == nil {
		_ = h.Client.Events(ctx, 0, func(api.Event) error { // why it ended, the next look says
			retry.Wake(moved)
			return nil
		})
		retry.Sleep(ctx, pollEvery)
	}
}
