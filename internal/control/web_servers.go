package control

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/publish"
)

// WebServers is what a watcher knows of the followers: what each asks for, and what each reports. It is kept in memory
// only. After a start their next requests and reports fill it, within half a minute.
type WebServers struct {
	feed Feed // nil when no config is served

	mu       sync.Mutex
	readers  map[FollowerID]*heard
	versions []version // the latest ones, oldest first
	// promotions are the latest that it is not known of yet which web servers took them over.
	promotions []promotion
	leader     time.Time // since when this watcher leads, zero while it does not
}

// Feed is publish.Feed as WebServers uses it.
type Feed interface {
	Head() *publish.Head
	Since(products []string) uint64
}

// FollowerID is one follower: its certificate's name, the address that it asks from, and what tells it apart from others there.
type FollowerID struct{ Name, Host, ID string }

// heard is what is known of a reader.
type heard struct {
	owed   owed
	report *wire.Report // nil for followers of the first release
	told   time.Time    // when it reported
}

// version is a published document, and when this watcher had it.
type version struct {
	number uint64
	at     time.Time
	epochs map[string]uint64
	// moved are the products that changed with it, nil when that is not known.
	moved map[string]bool
}

// concerns says whether a web server that follows these products, or all when there are none, is to take the version.
func (v version) concerns(products []string) bool {
	return len(products) == 0 || v.moved == nil || slices.ContainsFunc(products, func(name string) bool { return v.moved[name] })
}

const (
	// webServersMost limits their number, in case requests come from very many addresses.
	webServersMost = 10_000
	// versionsKept limits the versions. A follower that lacks them all counts as behind since the first of them.
	versionsKept = 100
	// followerAway is the silence after which a follower counts as away: three of its reports are missing.
	followerAway = 3 * wire.Every
	// followerForgotten is the silence after which it is dropped. A follower that is stopped says so in its last report.
	followerForgotten = time.Hour
)

func newWebServers(feed Feed) *WebServers {
	return &WebServers{feed: feed, readers: map[FollowerID]*heard{}}
}

// learn notes a new version. Every follower asks again as soon as it has one, so this is called in time.
func (w *WebServers) learn(now time.Time) {
	if w.feed == nil {
		return
	}
	head := w.feed.Head()
	if head == nil || head.Document.Version <= w.newest().number {
		return
	}
	v := version{number: head.Document.Version, at: now, epochs: make(map[string]uint64, len(head.Document.Products))}
	if len(w.versions) > 0 {
		v.moved = map[string]bool{}
	}
	for name, p := range head.Document.Products {
		v.epochs[name] = p.Epoch
		if v.moved != nil && w.feed.Since([]string{name}) > w.newest().number {
			v.moved[name] = true
		}
		if before, known := w.newest().epochs[name]; known && before < p.Epoch {
			w.promotions = append(w.promotions, promotion{name, p.Epoch, publishedAt(head, now)})
		}
	}
	for name := range w.newest().epochs {
		if _, left := v.epochs[name]; !left && v.moved != nil {
			v.moved[name] = true
		}
	}
	w.forgetPromotions(now)
	w.versions = append(w.versions[max(0, len(w.versions)+1-versionsKept):], v)
}

// publishedAt is when a document was made. A watcher that does not lead, or whose clock was set, has now.
func publishedAt(head *publish.Head, now time.Time) time.Time {
	if age := now.Sub(head.Document.GeneratedAt); age >= 0 && age < lookAtMoves+time.Second {
		return head.Document.GeneratedAt
	}
	return now
}

// leads notes whether this watcher leads, and returns for how long it has.
func (w *WebServers) leads(leads bool, now time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !leads:
		w.leader = time.Time{}
		return 0
	case w.leader.IsZero():
		w.leader = now
	}
	return now.Sub(w.leader)
}

// epochs are those of the newest version.
func (w *WebServers) epochs() map[string]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newest().epochs
}

func (w *WebServers) newest() version {
	if len(w.versions) == 0 {
		return version{}
	}
	return w.versions[len(w.versions)-1]
}

// reader returns the one that is known, or a new one.
func (w *WebServers) reader(who FollowerID) *heard {
	r := w.readers[who]
	if r == nil {
		if len(w.readers) >= webServersMost {
			w.readers = map[FollowerID]*heard{}
		}
		r = &heard{}
		w.readers[who] = r
	}
	return r
}

// forget drops those that are gone.
func (w *WebServers) forget(now time.Time) {
	maps.DeleteFunc(w.readers, func(_ FollowerID, r *heard) bool {
		if r.report == nil {
			return now.Sub(r.owed.at) > refusesFor
		}
		return now.Sub(r.told) > followerForgotten
	})
}

// take keeps a report.
func (w *WebServers) take(who FollowerID, report wire.Report, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.learn(now)
	if report.Leaving {
		delete(w.readers, who)
		return
	}
	r := w.reader(who)
	if newest := w.newest(); maps.Equal(report.Epochs, newest.epochs) {
		report.Epochs = newest.epochs // a thousand have the same
	}
	r.report, r.told = &report, now
}
