package control

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/summary"
)

// WatchCertificates gives the service the source of the certificates that are in use.
func (s *Service) WatchCertificates(inUse func(now time.Time) []api.Certificate) {
	s.certificates.Store(&inUse)
}

// addSharedProblems sets the problems of the installation, and the certificates that end. A caller that is limited to some products learns
// of its own certificate, and of those without which its products are not watched.
func (s *Service) addSharedProblems(by requests.Caller, status *api.Status, state *journal.State, now time.Time) {
	in := summary.Installation{Now: now, Watcher: status.Watcher, Leaderless: status.Leader.ID == "" && len(status.Watchers) > 0,
		Acknowledged: state.Acknowledged, WebServersBehind: len(status.Refusing)}
	ago := func(ms int64) time.Time { return now.Add(-time.Duration(ms) * time.Millisecond).Round(time.Second) }
	for _, w := range status.Watchers {
		if w.Disk != nil && w.Disk.Low() {
			in.LowDisks = append(in.LowDisks, summary.LowDisk{Name: w.ID, Full: w.Disk.Full(),
				Free: fmt.Sprintf("%s of %s free", console.Size(w.Disk.FreeBytes), console.Size(w.Disk.SizeBytes))})
		}
		if !w.Voter {
			continue
		}
		in.Voters++
		if w.CannotStore != "" {
			in.CannotStore = append(in.CannotStore, summary.Fault{Name: w.ID, Error: w.CannotStore})
		}
		if silent := (summary.Fault{Name: w.ID}); status.PresenceOf(w) == api.PresenceSilent {
			if w.LastContactMs >= 0 {
				silent.Since = ago(w.LastContactMs)
			}
			in.Silent = append(in.Silent, silent)
		}
	}
	for _, store := range status.Head.Stores {
		if store.Error != "" || store.BehindMs > 0 {
			fault := summary.Fault{Name: store.Name, Error: store.Error, Since: store.FailingSince, Unavailable: store.Unavailable}
			if store.BehindMs > 0 && fault.Since.IsZero() {
				fault.Since = ago(store.BehindMs)
			}
			in.Stores = append(in.Stores, fault)
		}
	}
	if status.Followers != nil {
		in.WebServersBehind = max(in.WebServersBehind, status.Followers.Behind-status.Followers.BehindAndSilent)
	}
	if status.Leads {
		in.Settings = s.watcherSettings(state)
	}
	if inUse := s.certificates.Load(); inUse != nil {
		for _, c := range (*inUse)(now) {
			own := !by.IsProductScoped() || c.Role == by.Identity.Role && c.Name == by.Identity.Name
			if own || c.Role == "" || c.Role == pki.RoleWatcher {
				in.Certificates = append(in.Certificates, c.ForSummary())
			}
			if own && c.ForSummary().Ends(now) {
				status.Expiring = append(status.Expiring, c)
			}
		}
	}
	s.Hosts.AddFacts(&in, state, by)
	if status.Problems = in.Problems(); !by.IsProductScoped() {
		status.Problems = s.firstSeen.date("", status.Problems, now)
	}
}

// firstSeen remembers the latest list of problems of each product, and of the installation, to tell since when they last.
type firstSeen struct {
	mu    sync.Mutex
	looks map[string]problemsLook
}

type problemsLook struct {
	problems summary.Problems
	at       time.Time
}

// maxLookGap is the longest time between two looks for which the second one dates a new problem.
const maxLookGap = 2 * time.Minute

// date returns the problems with the times at which they were first seen. product is empty for the installation.
func (f *firstSeen) date(product string, problems summary.Problems, now time.Time) summary.Problems {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.looks == nil {
		f.looks = map[string]problemsLook{}
	}
	before := f.looks[product]
	problems = problems.Dated(before.problems, now.Sub(before.at).Abs() <= maxLookGap, now)
	f.looks[product] = problemsLook{slices.Clone(problems), now}
	return problems
}
