package api

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// Status is everything about an installation on one page.
type Status struct {
	// Watcher is the one that answered, and Leads says whether it is the leader. Only the leader knows what all watchers
	// see.
	Watcher string `json:"watcher"`
	Leads   bool   `json:"leads"`
	Leader  Leader `json:"leader"`
	Term    uint64 `json:"term"`
	// Entries is how many entries the journal has had.
	Entries  uint64    `json:"entries"`
	Watchers []Watcher `json:"watchers"`
	Products []Product `json:"products"` // by name
	// Total is how many products there are. More says that others than these were asked for too: ask again, after the last.
	Total int   `json:"total"`
	More  bool  `json:"more,omitempty"`
	Brake Brake `json:"brake"`
	Head  Head  `json:"head"`
	// Expiring are the certificates that the watcher met and that end within a month.
	Expiring []Certificate `json:"expiring,omitempty"`
	// Refusing are the web servers that do not take the newest document from this watcher.
	Refusing []Refusing `json:"refusing,omitempty"`
	// Followers counts the web servers that report, nil while none does. Only the leader knows them.
	Followers *FollowersCount `json:"followers,omitempty"`
}

// Leader is the leading watcher. Both fields are empty when no leader is known.
type Leader struct {
	ID  string `json:"id"`
	API string `json:"api"`
}

// Head is how far the published document got.
type Head struct {
	// Version is the newest document's, StoredVersion that in the object store.
	Version       uint64 `json:"version"`
	StoredVersion uint64 `json:"storedVersion"`
	StoreError    string `json:"storeError,omitempty"`
	// Stores are all that get the document, as the leader knows them; the first one is the store above.
	Stores []ConfigStore `json:"stores,omitempty"`
	// KeyID names the key that signed the newest.
	KeyID string `json:"keyId,omitempty"`
}

// Product is the state of one product's chain.
type Product struct {
	Name   string          `json:"name"`
	Mode   topology.Mode   `json:"mode"`
	Pause  *topology.Pause `json:"pause,omitempty"` // nil unless it holds now
	Epoch  uint64          `json:"epoch"`
	Policy topology.Policy `json:"policy"`
	// Ackers acknowledge, and Acks of them must for each commit; 0 without semi-sync.
	Ackers  []string         `json:"ackers"`
	Acks    int              `json:"acks"`
	Verdict topology.Verdict `json:"verdict"`
	// Also are further alerts, which the verdict hides.
	Also     []topology.Verdict `json:"also,omitempty"`
	Would    string             `json:"would,omitempty"`
	Waiting  string             `json:"waiting,omitempty"`
	Underway bool               `json:"underway,omitempty"`
	Open     *promote.Progress  `json:"open,omitempty"` // the open plan
	// Protected says that every acknowledged write is on two servers right now:
	// measured, not configured. ProtectedWhy says what is missing.
	Protected    bool   `json:"protected"`
	ProtectedWhy string `json:"protectedWhy,omitempty"`
	// Promise says where the second copy of an acknowledged write is: "disk" or "memory". It is empty without semi-sync.
	Promise topology.Promise `json:"promise,omitempty"`
	// FailoverMs is for about how long writes would stop if mysqld at the master died now, in milliseconds. It is nil when
	// that is not known, or no failover is possible.
	FailoverMs *int64 `json:"failoverMs,omitempty"`
	// ThrottleMicros is by how much failoverd delays the master's commits now, in microseconds.
	ThrottleMicros int64 `json:"throttleMicros,omitempty"`
	// WritesStalled says that commits have waited so long for an acknowledgement that a person is paged.
	WritesStalled bool `json:"writesStalled,omitempty"`
	// Warnings are about the chain's shape. They change no verdict.
	Warnings []topology.Warning `json:"warnings,omitempty"`
	// NoFailover says why no server could be promoted if the master died now. It is empty when one could.
	NoFailover string `json:"noFailover,omitempty"`
	// Versions says which versions of MySQL the chain runs, empty when it is one series.
	Versions string              `json:"versions,omitempty"`
	Servers  []Server            `json:"servers"`
	Last     *topology.Promotion `json:"lastPromotion,omitempty"`
	// Verification is nil while the data of the servers was never compared.
	Verification *Comparison `json:"verification,omitempty"`
	// Scheduled is a switchover that a person ordered for a later time.
	Scheduled *journal.Scheduled `json:"scheduled,omitempty"`
	// Copies are those in object stores, nil unless a dump service reports to the leader.
	Copies *Copies `json:"copies,omitempty"`
	// Refill is about a server that only a copy in an object store can fill, nil when there is none.
	Refill *Refill `json:"refill,omitempty"`
}

// Server is one server as the watchers see it.
type Server struct {
	topology.Server
	// Contacts says in a few words how the watchers see it, Up that some can talk to it.
	Contacts string `json:"contacts"`
	Up       bool   `json:"up"`
	// Unmet are the requirements that it fails. Excluded says that failoverd leaves it alone for one of them.
	Unmet    []topology.Unmet `json:"unmet,omitempty"`
	Excluded bool             `json:"excluded,omitempty"`
	// Source is the name of the server it should replicate from.
	Source string `json:"source,omitempty"`
	Acker  bool   `json:"acker"`
	// Lag is how many transactions of the master it has not executed, nil when that is not known.
	Lag *int64 `json:"lagTransactions"`
	// LagMs is how much older than the master's its data is at most, in milliseconds, nil when that is not known.
	LagMs *int64 `json:"lagMs"`
	// Facts are the newest known, nil when there are none.
	Facts *Facts `json:"facts"`
}

// Facts is the state of a server at one moment.
type Facts struct {
	AgeMs    int64  `json:"ageMs"` // the time since, in milliseconds
	Version  string `json:"version"`
	ReadOnly bool   `json:"readOnly"`
	Executed string `json:"executed"` // its GTID set
	// Link is its replication link, nil when it has none.
	Link *Link `json:"link"`
}

// Link is the replica's side of a replication link.
type Link struct {
	SourceAddr string               `json:"sourceAddr"`
	IO         topology.ThreadState `json:"io"`
	SQL        topology.ThreadState `json:"sql"`
	// SilenceMs is the time since it last heard its source, in milliseconds.
	SilenceMs int64  `json:"silenceMs"`
	IOError   string `json:"ioError,omitempty"`
	SQLError  string `json:"sqlError,omitempty"`
}

// ConfigStore is a store of the published document.
type ConfigStore struct {
	// Name is "store" for the first one.
	Name    string `json:"name"`
	Version uint64 `json:"version"`
	// BehindMs is for how long it has lacked the newest document, in milliseconds; 0 when it has it.
	BehindMs int64 `json:"behindMs"`
	// Error is what it answered to the latest try.
	Error string `json:"error,omitempty"`
}

// statusOf puts together what a Backend and the desk know. Products that vanish meanwhile are left out.
func statusOf(ctx context.Context, b Backend, copies *control.DumpServices, met *Certificates, listening *control.WebServers, now time.Time, wanted Filter) Status {
	state := b.State()
	s := Status{Watcher: b.ID(), Leads: b.IsLeader(), Term: b.Term(), Entries: b.Entries(), Watchers: b.Watchers(), Products: []Product{}, Brake: brakeOf(state, now), Expiring: met.ending(now), Refusing: listening.Refusing(now)}
	if s.Leads {
		s.Followers = listening.Count(now)
	}
	s.Leader.ID, s.Leader.API = b.Leader()
	s.Head.Version, s.Head.KeyID = state.Head.Version, publish.SignedBy(state.Head.Body)
	if stores := b.Stores(); len(stores) > 0 {
		s.Head.StoredVersion, s.Head.StoreError = stores[0].Version, stores[0].Error
		if s.Leads { // the others do not look
			s.Head.Stores = stores
		}
	}
	names := state.Names()
	s.Total = len(names)
	for _, name := range names {
		if !wanted.names(name) {
			continue
		}
		live, err := b.Live(ctx, name, false)
		if err != nil {
			live = Live{Case: topology.Case{Chain: state.Products[name].Chain, Watchers: len(s.Watchers), Now: now},
				Verdict: topology.Verdict{Rule: "unknown", Action: topology.None, Why: err.Error()}}
		}
		p := productOf(live, state.Products[name].Open)
		p.Scheduled, p.Verification = state.Products[name].Scheduled, comparisonOf(state.Products[name].Verification)
		if s.Leads { // a watcher that led before has old reports
			p.Copies = copies.Copies(name, now)
			p.Refill = copies.Refill(live, now)
		}
		if !wanted.fits(p) {
			continue
		}
		if wanted.Limit > 0 && len(s.Products) == wanted.Limit {
			s.More = true
			break
		}
		s.Products = append(s.Products, p)
	}
	return s
}

func productOf(live Live, open *promote.Progress) Product {
	chain, assessment := live.Case.Chain, live.Case.Digest()
	p := Product{Name: chain.Product, Mode: chain.Mode, Epoch: chain.Epoch, Policy: chain.Policy, Ackers: chain.Ackers, Acks: chain.AcksAtMaster(),
		Verdict: live.Verdict, Would: live.Would, Waiting: live.Waiting, Underway: live.Underway, Open: open, Last: chain.Last, Servers: []Server{}}
	if p.Ackers == nil {
		p.Ackers = []string{}
	}
	if chain.Paused(live.Case.Now) {
		p.Pause = chain.Pause
	}
	if live.Verdict.Row().Name != "" { // the leader's verdict is that of its last tick, and a step of a plan may take long
		p.Verdict = assessment.Headline(live.Verdict, live.Waiting)
	}
	if p.Verdict.Action != topology.None {
		p.Also = hiddenAlerts(assessment, p.Verdict)
	}
	stalled := func(v topology.Verdict) bool { return v.Rule == topology.RuleWritesStalled }
	p.WritesStalled = stalled(p.Verdict) || slices.ContainsFunc(p.Also, stalled)
	p.Protected, p.ProtectedWhy = assessment.Protection()
	p.Warnings = assessment.Warnings()
	p.NoFailover, p.Versions = assessment.NoFailover(), chain.MixOf(assessment.Versions())
	p.Promise = assessment.Promise()
	if took, heir := assessment.FailoverTime(); heir != "" && p.NoFailover == "" {
		p.FailoverMs = new(took.Std().Milliseconds())
	}
	if master, _ := assessment.Facts(chain.Master()); master != nil && assessment.Up(chain.Master()) {
		p.ThrottleMicros = master.CommitDelay.Throttle().Microseconds()
	}
	for _, server := range chain.Servers {
		p.Servers = append(p.Servers, serverOf(chain, assessment, server))
	}
	return p
}

func serverOf(chain topology.Chain, assessment *topology.Assessment, server topology.Server) Server {
	s := Server{Server: server, Contacts: assessment.Contacts(server.Name), Up: assessment.Up(server.Name),
		Source: assessment.SourceFor(server.Name).Name, Acker: chain.IsAcker(server.Name)}
	s.Unmet, s.Excluded = assessment.Unmet(server.Name), excluded(assessment, server.Name)
	s.Up = s.Up || s.Excluded
	facts, age := assessment.Facts(server.Name)
	if facts == nil {
		return s
	}
	s.Facts = &Facts{AgeMs: age.Std().Milliseconds(), Version: facts.Version, ReadOnly: !facts.Open(), Executed: facts.Executed.String()}
	if link := facts.Link; link != nil {
		s.Facts.Link = &Link{SourceAddr: link.SourceAddr, IO: link.IO, SQL: link.SQL,
			SilenceMs: link.Silence.Std().Milliseconds(), IOError: link.IOError, SQLError: link.SQLError}
	}
	if server.Seat == topology.Master {
		return s
	}
	if age, known := assessment.DataAge(server.Name); known {
		lag := age.Std().Milliseconds()
		s.LagMs = &lag
	}
	reference := chain.HighWater
	if master, _ := assessment.Facts(chain.Master()); master != nil {
		reference = reference.Union(master.Executed)
	}
	if !reference.Empty() {
		lag := reference.Minus(facts.Executed).Count()
		s.Lag = &lag
	}
	return s
}
