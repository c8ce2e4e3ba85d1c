package control

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
)

// Followers are the web servers that follow the config, as the leader knows them.
type Followers struct {
	// Version is that of the newest published document, 0 when there is none.
	Version uint64 `json:"version"`
	// Complete says that every web server has had time to report since this watcher leads.
	Complete bool `json:"complete"`
	// Followers are those that report, and those of the first release that refuse the config. The one that
	// has been behind for longest comes first.
	Followers []Follower `json:"followers"`
}

// Follower is one web server.
type Follower struct {
	Name string `json:"name"` // its certificate's
	Host string `json:"host"` // the address that it reports from
	// ID tells it apart from others with that name and address, Machine is the name that its machine gives itself.
	ID      string `json:"id,omitempty"`
	Machine string `json:"machine,omitempty"`
	// Products are those that it follows, none when it follows all.
	Products []string `json:"products,omitempty"`
	Targets  []string `json:"targets"`
	// Version is that of the document which all its targets run on, 0 when that is not known, and
	// Epochs are those of its products.
	Version uint64            `json:"version"`
	Epochs  map[string]uint64 `json:"epochs"`
	Reload  *Reload           `json:"reload,omitempty"` // the latest
	// BehindSince is when a newer version than its own was published, zero when there is none.
	BehindSince time.Time `json:"behindSince,omitzero"`
	// Refusing says that it is given a newer config and does not take it; Refused is what it says of that itself.
	Refusing bool   `json:"refusing,omitempty"`
	Refused  string `json:"refused,omitempty"`
	// SilentMs is the time since its last report in milliseconds, and Away says that it is too long.
	SilentMs int64 `json:"silentMs"`
	Away     bool  `json:"away,omitempty"`
}

// Reload is a web server's latest try to take over a config.
type Reload struct {
	Target  string    `json:"target"`
	Version uint64    `json:"version"` // of the document
	At      time.Time `json:"at"`
	TookMs  int64     `json:"tookMs"`
	// Error is why it failed, empty when it succeeded.
	Error string `json:"error,omitempty"`
}

// FollowersCount is how many web servers report, how many of them have been behind for more than a minute, and how many
// have been silent for about as long.
type FollowersCount struct {
	Known  int `json:"known"`
	Behind int `json:"behind"`
	Silent int `json:"silent,omitempty"`
}

// behindFor is how long a web server may take for a new config.
const behindFor = time.Minute

// Runs says whether the web server runs on that epoch of the product, or a later one.
func (f Follower) Runs(product string, epoch uint64) bool { return f.Epochs[product] >= epoch }

// follows says whether the web server follows the product.
func (f Follower) follows(product string) bool {
	return len(f.Products) == 0 || slices.Contains(f.Products, product)
}

// Label names the web server to people. Several may share a certificate.
func (f Follower) Label() string {
	at := cmp.Or(f.Machine, f.Host)
	if f.Name == "" || f.Name == at {
		return at
	}
	return fmt.Sprintf("%s (%s)", f.Name, at)
}

// followers are all that are known at this time.
func (w *WebServers) followers(now time.Time) Followers {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.learn(now)
	w.forget(now)
	out := Followers{Version: w.newest().number, Followers: []Follower{}}
	for who, r := range w.readers {
		if r.report != nil || r.owed.refuses(now) {
			out.Followers = append(out.Followers, followerOf(who, *r, w.versions, now))
		}
	}
	slices.SortFunc(out.Followers, worstFirst)
	return out
}

// followerOf judges what was heard of one reader.
func followerOf(who FollowerID, r heard, versions []version, now time.Time) Follower {
	f := Follower{Name: who.Name, Host: who.Host, ID: who.ID, Targets: []string{}, Epochs: map[string]uint64{},
		Refusing: r.owed.refuses(now)}
	if f.Refusing {
		f.BehindSince = r.owed.since
	}
	if r.report == nil {
		return f
	}
	f.Machine, f.Version, f.Products = r.report.Machine, r.report.Version, r.report.Products
	f.Targets = append(f.Targets, r.report.Targets...)
	if r.report.Epochs != nil {
		f.Epochs = r.report.Epochs // shared, and never changed
	}
	if reload := r.report.Reload; reload != nil {
		f.Reload = &Reload{Target: reload.Target, Version: reload.Version, At: ago(r.told, reload.AgeMs), TookMs: reload.TookMs,
			Error: reload.Error}
	}
	if f.Refusing {
		f.Refused = r.report.Refused
	}
	if newer := slices.IndexFunc(versions, func(v version) bool { return v.number > f.Version && v.concerns(f.Products) }); newer >= 0 {
		f.BehindSince = versions[newer].at
	}
	f.SilentMs = max(0, now.Sub(r.told).Milliseconds())
	f.Away = now.Sub(r.told) > followerAway
	return f
}

func ago(at time.Time, ms int64) time.Time { return at.Add(-time.Duration(ms) * time.Millisecond) }

// worstFirst puts those that have been behind for longest first, then those that are silent.
func worstFirst(a, b Follower) int {
	since := func(f Follower) int64 {
		if f.BehindSince.IsZero() {
			return 1 << 62
		}
		return f.BehindSince.UnixMilli()
	}
	silent := func(f Follower) int {
		if f.Away {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(since(a), since(b)), cmp.Compare(silent(a), silent(b)),
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Machine, b.Machine), cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID))
}

// Count is nil while no web server reports.
func (w *WebServers) Count(now time.Time) *FollowersCount {
	f := w.followers(now)
	if len(f.Followers) == 0 {
		return nil
	}
	out := &FollowersCount{Known: len(f.Followers)}
	for _, one := range f.Followers {
		if !one.BehindSince.IsZero() && now.Sub(one.BehindSince) > behindFor {
			out.Behind++
		}
		if one.Away {
			out.Silent++
		}
	}
	return out
}

// targetsMost bounds what one web server can have the leader keep.
const targetsMost = 100

// Report takes the report of a web server. Thousands come every minute: it does not look at the journal.
func (w *WebServers) Report(who FollowerID, report wire.Report, now time.Time) error {
	if report.ID == "" {
		return badRequest("id is missing")
	}
	report.Machine, report.Refused = Bounded(report.Machine), Bounded(report.Refused)
	report.Products = slices.Clone(report.Products[:min(len(report.Products), targetsMost)])
	for i, product := range report.Products {
		report.Products[i] = Bounded(product)
	}
	report.Targets = slices.Clone(report.Targets[:min(len(report.Targets), targetsMost)])
	for i, target := range report.Targets {
		report.Targets[i] = Bounded(target)
	}
	if report.Reload != nil {
		report.Reload.Target, report.Reload.Error = Bounded(report.Reload.Target), Bounded(report.Reload.Error)
	}
	who.ID = Bounded(who.ID)
	w.take(who, report, now)
	return nil
}

// List returns all web servers, or those of one product with its epochs alone. brief leaves out most epochs. Only the
// leader is asked.
func (w *WebServers) List(product string, brief bool, now time.Time) Followers {
	out := w.followers(now)
	out.Complete = w.leads(true, now) >= listFull
	if product != "" {
		out.Followers = slices.DeleteFunc(out.Followers, func(f Follower) bool { return !f.follows(product) })
		for i, f := range out.Followers {
			out.Followers[i].Epochs = map[string]uint64{}
			if epoch, known := f.Epochs[product]; known {
				out.Followers[i].Epochs[product] = epoch
			}
		}
	}
	if brief {
		out.shorten(w.epochs())
	}
	return out
}

// epochsShown is how many epochs each web server has in a brief answer before those that are the newest are left out.
const epochsShown = 50

// shorten leaves out the epochs that are the newest, where there are many: a thousand web servers of a thousand products
// have a million.
func (f Followers) shorten(newest map[string]uint64) {
	for i, one := range f.Followers {
		if len(one.Epochs) <= epochsShown {
			continue
		}
		f.Followers[i].Epochs = map[string]uint64{}
		for product, epoch := range one.Epochs {
			if epoch != newest[product] {
				f.Followers[i].Epochs[product] = epoch
			}
		}
	}
}
