package webservers

import (
	"cmp"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// followerLagLimit is how long a web server may take to load a new config before it counts as behind.
const followerLagLimit = time.Minute

// follows reports whether a web server that subscribes to products gets the config of product. An empty list means all.
func follows(products []string, product string) bool {
	return len(products) == 0 || slices.Contains(products, product)
}

// followers returns the status of each web server that has sent a report or is rejecting a config. The one longest behind is first.
func (w *Tracker) followers(now time.Time) api.Followers {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.recordNewVersion(now)
	w.dropSilent(now)
	out := api.Followers{Version: w.newest().number, Followers: []api.Follower{}}
	for who, r := range w.states {
		if r.report != nil || r.unconfirmed.isRejected(now) {
			out.Followers = append(out.Followers, followerStatus(who, *r, w.versions, now))
		}
	}
	slices.SortFunc(out.Followers, compareByLag)
	return out
}

// followerStatus builds a web server's API status from its polls and latest report (r). versions lists the published configs, and tells how
// long the web server has been out of date.
func followerStatus(who FollowerID, r followerState, versions []configVersion, now time.Time) api.Follower {
	f := api.Follower{Name: who.Name, Host: who.Host, ID: who.ID, Targets: []string{}, Epochs: map[string]uint64{},
		Refusing: r.unconfirmed.isRejected(now)}
	if f.Refusing {
		f.BehindSince = r.unconfirmed.since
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
		f.Reload = &api.Reload{Target: reload.Target, Version: reload.Version, At: msBefore(r.reportedAt, reload.AgeMs), TookMs: reload.TookMs,
			Error: reload.Error}
	}
	if f.Refusing {
		f.Refused = r.report.Refused
	}
	if newer := slices.IndexFunc(versions, func(v configVersion) bool { return v.number > f.Version && v.affects(f.Products) }); newer >= 0 {
		f.BehindSince = versions[newer].at
	}
	f.SilentMs = max(0, now.Sub(r.reportedAt).Milliseconds())
	f.Away = r.stopped || now.Sub(r.reportedAt) > followerSilenceTimeout
	return f
}

// msBefore returns the time ms milliseconds before at.
func msBefore(at time.Time, ms int64) time.Time { return at.Add(-time.Duration(ms) * time.Millisecond) }

// compareByLag orders web servers by how long they have been behind, longest first. On a tie, silent ones come first.
func compareByLag(a, b api.Follower) int {
	since := func(f api.Follower) int64 {
		if f.BehindSince.IsZero() {
			return 1 << 62
		}
		return f.BehindSince.UnixMilli()
	}
	silent := func(f api.Follower) int {
		if f.Away {
			return 0
		}
		return 1
	}
	return cmp.Or(cmp.Compare(since(a), since(b)), cmp.Compare(silent(a), silent(b)),
		cmp.Compare(a.Name, b.Name), cmp.Compare(a.Machine, b.Machine), cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID))
}

// Count counts the known, outdated and silent web servers. It returns nil if there are none.
func (w *Tracker) Count(now time.Time) *api.FollowersCount {
	f := w.followers(now)
	if len(f.Followers) == 0 {
		return nil
	}
	out := &api.FollowersCount{Known: len(f.Followers)}
	for _, one := range f.Followers {
		if !one.BehindSince.IsZero() && now.Sub(one.BehindSince) > followerLagLimit {
			if out.Behind++; one.Away {
				out.BehindAndSilent++
			}
		}
		if one.Away {
			out.Silent++
		}
	}
	return out
}

// maxReportedTargets limits how many names of targets a web server may report.
const maxReportedTargets = 100

// Report stores a web server's periodic report of the config that it uses. It returns an error if the report has no ID.
func (w *Tracker) Report(who FollowerID, report wire.Report, now time.Time) error {
	if report.ID == "" {
		return api.BadRequestf("id is missing")
	}
	report.Machine, report.Refused = printable.Reason(report.Machine), printable.Reason(report.Refused)
	report.Products = truncateAll(report.Products) // all of them: without one, a change of it would not count
	report.Targets = truncateAll(report.Targets[:min(len(report.Targets), maxReportedTargets)])
	if report.Reload != nil {
		report.Reload.Target, report.Reload.Error = printable.Reason(report.Reload.Target), printable.Reason(report.Reload.Error)
	}
	who.ID = printable.Reason(who.ID)
	w.record(who, report, now)
	return nil
}

// List returns the status of all web servers. If product is set, it returns only the web servers and epochs of that product. brief omits
// the up-to-date epochs of each web server that has more than maxBriefEpochs products. Call it only on the leader.
func (w *Tracker) List(product string, brief bool, now time.Time) api.Followers {
	out := w.followers(now)
	out.Complete = w.SetLeading(true, now) >= allReportedAfter
	if product != "" {
		out.Followers = slices.DeleteFunc(out.Followers, func(f api.Follower) bool { return !follows(f.Products, product) })
		for i, f := range out.Followers {
			out.Followers[i].Epochs = map[string]uint64{}
			if epoch, known := f.Epochs[product]; known {
				out.Followers[i].Epochs[product] = epoch
			}
		}
	}
	if brief {
		dropCurrentEpochs(out, w.epochs())
	}
	return out
}

// maxBriefEpochs is the number of products above which a brief listing of a web server omits those whose master it has up to date.
const maxBriefEpochs = 50

// dropCurrentEpochs shortens f: a web server with over maxBriefEpochs products keeps only its outdated epochs. newest has each product's
// current epoch.
func dropCurrentEpochs(f api.Followers, newest map[string]uint64) {
	for i, one := range f.Followers {
		if len(one.Epochs) <= maxBriefEpochs {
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

// truncateAll returns a copy of the names, each cut to 1,000 bytes.
func truncateAll(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		names[i] = printable.Reason(name)
	}
	return names
}
