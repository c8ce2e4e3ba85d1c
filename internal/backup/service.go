package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Service schedules the backups of one product: snapshots, binary log shipping and the maintenance of the stores. It decides
// when each is done and reports to the leader. Operations does the work.
type Service struct {
	config ServiceConfig

	mu sync.Mutex
	// orders is the leader's latest answer, and heard is when it arrived. Both are zero until the leader has answered.
	orders wire.Orders
	heard  time.Time
	asked  time.Time // when the report that the leader answered was sent
	// refused is why the leader refuses this service.
	refused string
	survey  Survey // the latest listing of the stores
	// surveyed is true once the stores have been listed. No backup is due before that.
	surveyed bool
	// The snapshot being taken.
	began         time.Time
	snapshotEpoch uint64 // the chain's epoch at the start of the snapshot
	progress      snapshot.Progress
	cancel        context.CancelCauseFunc
	waiting       string // why a snapshot that is due has not started
	// The physical base being taken, and whether a person has asked for one.
	base          runningBase
	baseRequested bool
	noBase        string // why the latest base was not taken
	// copying is a semaphore that a drill and a base hold, for each needs the disk for a whole server.
	copying chan struct{}
	// The number of consecutive failed snapshots, the times of the first and the latest failure, and the error.
	failures              int
	failedFirst, failedAt time.Time
	failing               string
	done                  uint64 // number of the operator's latest finished snapshot request
	doneWhy               string // the error of that request, or ""
	drilling              bool
	noRoom                string    // why the latest drill was left out
	noRoomAt              time.Time // and when
	restore               restoreState
	ships                 map[string]*shipState // by store: the state of binary log shipping
	events                []wire.Event          // history events not yet sent to the leader
	cuts                  []snapshot.Cut        // the GTID sets at past promotions, as the leader told them
	// needed is when the service noticed that a restore needs a new snapshot (see Timing.Needed), and need is the reason.
	needed time.Time
	need   string
	tend   map[string]chan struct{} // by store: wakes its maintenance loop
	// surveying is a semaphore that is held while the stores are listed.
	surveying chan struct{}
}

// ServiceConfig holds the schedule of a Service and its dependencies.
type ServiceConfig struct {
	Product, Server string
	Every           time.Duration // the interval between snapshots
	// The intervals of drills, checksum checks and physical base backups. 0 means never.
	DrillEvery, ScrubEvery, BaseEvery time.Duration
	// NoDrill is what the host lacks for drills, if DrillEvery is 0 for that reason.
	NoDrill string
	// CopyEvery is the interval of snapshots that share nothing with earlier ones. 0 means never.
	CopyEvery time.Duration
	// BaseFromBytes is the size of the rows from which bases are taken. If it is set, a base that cannot be taken is no failure.
	BaseFromBytes int64
	// BaseSoonest is the least time between a base and one that is taken because it pays. With 0 none is.
	BaseSoonest time.Duration
	// Stores lists the names of the object stores, the preferred store first.
	Stores []string
	// Ship is true if the binary log is continuously copied to the stores.
	Ship bool
	Work Operations
	// Leader is nil for a service without watchers.
	Leader Leader
	Logger hclog.Logger
}

// Leader is the connection of a Service to the leading watcher.
type Leader interface {
	// Report sends the service's status and returns the leader's requests. The error wraps ErrRefused if the leader refuses this
	// service. Any other error means that the leader could not be reached.
	Report(ctx context.Context, r wire.Report) (wire.Orders, error)
	// Refilling reports the progress of an automatic restore.
	Refilling(ctx context.Context, told wire.Refilling) error
	// Note records an event in the history. It may be called again for the same event.
	Note(ctx context.Context, e wire.Event) error
}

// ErrRefused means that the leader does not allow this service to take the product's snapshots.
var ErrRefused = errors.New("refused by the leading watcher")

// ErrNotNow means that snapshots are held back for the moment, for example during a failover.
var ErrNotNow = errors.New("no snapshot is taken now")

// Operations is the work that a Service schedules. Each method returns soon after its context ends.
type Operations interface {
	// Survey lists the backups in all stores. A store that does not answer is included with its error.
	Survey(ctx context.Context) Survey
	// Take takes a snapshot into the first store that accepts it.
	Take(ctx context.Context, t TakeOptions, tell func(snapshot.Progress)) (snapshot.Manifest, error)
	// Tend maintains a store: it records the chain's promotions, copies the missing snapshots, and removes expired backups.
	Tend(ctx context.Context, store string, chain binlog.Chain) error
	// Drill restores the newest snapshot and the binary log on a temporary server, and compares the result with the backup. The note has the
	// outcome. An error means that the test could not run.
	Drill(ctx context.Context) (wire.DrillNote, error)
	// Scrub verifies stored snapshots and the stored binary log against their checksums. Consecutive turns cover all of them.
	Scrub(ctx context.Context, turn uint64) error
	// RestoreServer restores the newest snapshot and the binary log after it into a server of the chain, which must be empty or hold an
	// unfinished restore. It reports its progress to tell.
	RestoreServer(ctx context.Context, order wire.Refill, tell func(phase string, bytes, total int64)) (RestoreResult, error)
	// Ship copies the binary log to a store until ctx ends or an error occurs. It reports its progress to tell.
	Ship(ctx context.Context, store string, chain func() binlog.Chain, tell func(Shipped)) error
}

// TakeOptions are the settings of one snapshot.
type TakeOptions struct {
	binlog.Chain
	// Latest returns the current state of the chain. It may be nil.
	Latest func() binlog.Chain
	// Reread is true if all data is read again, instead of only the changes. With Full, all of it is stored again too.
	Reread, Full bool
	// Physical asks for a physical base instead of a logical snapshot.
	Physical bool
	// DisabledEvents lists the scheduled MySQL events that are disabled at the master. It is nil until the leader has answered.
	DisabledEvents []string
}

// Survey describes the backups in all stores at one time: the newest snapshots, the last drill and the errors.
type Survey struct {
	// Newest is the newest undamaged snapshot in any store, or nil. Damaged names a newer snapshot that is damaged.
	Newest  *snapshot.Manifest
	Damaged string
	// Rekeyed is true if the host opens what it encrypts now, but not Newest.
	Rekeyed bool
	// PhysicalBegan is the start time of the newest good physical base backup of the current timeline, or zero. The other fields ignore
	// physical backups.
	PhysicalBegan time.Time
	Stores        []wire.StoreReport // their ages are as of At
	// Bases has, for each store, the snapshot that a restore would start from: the newest good one of the current timeline.
	Bases    map[string]*RestoreStart
	Holdings Holdings        // the stored snapshots and binary log
	Drill    *wire.DrillNote // the latest drill
	Days     []wire.Day      // snapshots and drills per day
	Speed    restore.Speed
	At       time.Time
	// EndingKeys has the AUTO_INCREMENT columns that will soon have no value left.
	EndingKeys []wire.EndingKey
	// Away has the stores that have not answered all requests, each with the time since which that is so.
	Away map[string]time.Time
}

// shipState is the state of binary log shipping to one store.
type shipState struct {
	Shipped
	known bool   // the shipper has reported, or failed
	gap   string // the gap in the log that was already recorded in the history
	err   string
	away  bool      // err says only that the store does not answer
	since time.Time // when shipping began to fail
	noted bool      // the failure was recorded in the history
}

const (
	tickInterval  = time.Second
	reportTimeout = 2 * time.Second
	// waitRequestTimeout is how long the leader's last request to wait stays in force while the watchers are unreachable.
	// Without a majority they cannot start a plan either.
	waitRequestTimeout = time.Minute
	tendEvery          = time.Minute
	maxQueuedEvents    = 32
)

// NewService returns a Service that has not started yet. Its Run may be called only once.
func NewService(c ServiceConfig) *Service {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	s := &Service{config: c, ships: map[string]*shipState{}, tend: map[string]chan struct{}{}, surveying: make(chan struct{}, 1),
		copying: make(chan struct{}, 1)}
	for _, name := range c.Stores {
		s.ships[name], s.tend[name] = &shipState{}, make(chan struct{}, 1)
	}
	return s
}

// Run runs all loops of the service until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var raw [8]byte
	_, _ = rand.Read(raw[:]) // never fails (documentation of crypto/rand)
	instance := hex.EncodeToString(raw[:])
	s.surveyStores(ctx)
	if s.config.Leader != nil { // before the first decision on the timeline
		_ = s.sendReport(ctx, instance)
	}
	var loops sync.WaitGroup
	loops.Go(func() { s.reportLoop(ctx, instance) })
	loops.Go(func() { s.snapshotLoop(ctx) })
	loops.Go(func() { s.baseLoop(ctx) })
	for _, store := range s.config.Stores {
		loops.Go(func() { s.maintenanceLoop(ctx, store) })
	}
	loops.Go(func() { s.drillAndScrubLoop(ctx) })
	loops.Go(func() { s.restoreLoop(ctx) })
	if s.config.Ship {
		for _, store := range s.config.Stores {
			loops.Go(func() { s.shipLoop(ctx, store) })
		}
	}
	loops.Wait()
}

// onceInstance is the instance name of a process that takes a single snapshot.
const onceInstance = "once"

// Once takes one snapshot now and copies it to all stores.
func (s *Service) Once(ctx context.Context) (snapshot.Manifest, error) {
	s.surveyStores(ctx)
	if s.config.Leader != nil {
		s.sendReport(ctx, onceInstance)
		defer s.reportShutdown(ctx, onceInstance)
	}
	if why := s.whyWait(); why != "" {
		return snapshot.Manifest{}, fmt.Errorf("%w: %s", ErrNotNow, why)
	}
	task := s.takeOptions()
	if s.config.Leader != nil { // no loop reports meanwhile
		task.Latest = func() binlog.Chain {
			_ = s.sendReport(ctx, onceInstance)
			return s.chain()
		}
	}
	m, err := s.config.Work.Take(ctx, task, func(p snapshot.Progress) { s.withLock(func() { s.progress = p }) })
	if err != nil {
		return m, err
	}
	return m, s.maintainStores(ctx)
}

// reportLoop sends the service's status to the leader once a second. instance identifies this process.
func (s *Service) reportLoop(ctx context.Context, instance string) {
	if s.config.Leader == nil {
		return
	}
	for away := false; ctx.Err() == nil; {
		err := s.sendReport(ctx, instance)
		switch {
		case errors.Is(err, ErrRefused) && !away:
			s.config.Logger.Warn("no snapshots are taken", "error", err)
		case err != nil && !away && ctx.Err() == nil:
			s.config.Logger.Warn("the leading watcher does not take reports, snapshots continue", "error", err)
		case err == nil && away:
			s.config.Logger.Info("the leading watcher takes reports again")
		}
		away = err != nil
		if !away {
			s.reportRestore(ctx, instance)
			s.sendEvents(ctx)
		}
		retry.Sleep(ctx, tickInterval)
	}
	s.reportShutdown(ctx, instance)
}

// reportShutdown tells the leader that this process (instance) ends, so that a new one can start at once. It ignores a failure: the leader
// then notices the silence later.
func (s *Service) reportShutdown(ctx context.Context, instance string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	report := s.Report(time.Now())
	report.Instance, report.Leaving = instance, true
	_, _ = s.config.Leader.Report(ctx, report)
}

// sendReport sends one report to the leader and stores the requests in its answer. instance identifies this process.
func (s *Service) sendReport(ctx context.Context, instance string) error {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	asked := time.Now()
	report := s.Report(asked)
	report.Instance = instance
	orders, err := s.config.Leader.Report(ctx, report)
	s.mu.Lock()
	defer s.mu.Unlock()
	defer func() { s.reconcileRestoreLocked(time.Now()) }()
	switch {
	case errors.Is(err, ErrRefused):
		s.refused = err.Error()
	case err != nil:
		return err
	default:
		if orders.Epoch < s.orders.Epoch { // the next report asks for their cuts
			s.cuts = nil
		}
		if len(orders.Cuts) > 0 || orders.Doubt != s.orders.Doubt { // until that is stored, a restore knows nothing of it
			s.wakeMaintenance()
		}
		s.refused, s.orders, s.heard, s.cuts = "", orders, time.Now(), snapshot.MergeCuts(s.cuts, orders.Cuts)
		s.asked = asked
	}
	if why := s.whyCancelLocked(s.snapshotEpoch); why != "" && s.cancel != nil {
		s.cancel(cancelledError{why})
	}
	if why := s.whyCancelLocked(s.base.epoch); why != "" && s.base.cancel != nil {
		s.base.cancel(cancelledError{why})
	}
	return err
}

// whyCancelLocked returns why a snapshot that began at epoch must be cancelled, or "". If the leader's epoch is higher, a promotion
// happened between two of its answers.
func (s *Service) whyCancelLocked(epoch uint64) string {
	if why := s.whyWaitLocked(); why != "" || epoch == 0 || s.orders.Epoch <= epoch {
		return why
	}
	return fmt.Sprintf("another server became the master meanwhile (epoch %d)", s.orders.Epoch)
}

// cancelledError is the cause of a snapshot or restore that was cancelled for an outside reason, such as a failover.
type cancelledError struct{ why string }

func (y cancelledError) Error() string { return "it was cancelled: " + y.why }

// whyWait returns why no snapshot may run now, or "" if one may.
func (s *Service) whyWait() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.whyWaitLocked()
}

// whyWaitLocked returns why no snapshot may run now, or "". The caller holds s.mu.
func (s *Service) whyWaitLocked() string {
	switch {
	case s.refused != "":
		return s.refused
	case s.orders.Wait != "" && time.Since(s.heard) < waitRequestTimeout:
		return s.orders.Wait
	}
	return ""
}

// chain returns the state of the replication chain as the leader last reported it.
func (s *Service) chain() binlog.Chain {
	s.mu.Lock()
	defer s.mu.Unlock()
	chain := binlog.Chain{Watched: s.config.Leader != nil, Epoch: s.orders.Epoch, Cuts: s.cuts, Wait: s.whyWaitLocked(),
		Doubt: s.orders.Doubt, DoubtSince: s.heard.Add(-time.Duration(s.orders.DoubtMs) * time.Millisecond),
		Empty: s.orders.Empty, Quarantined: s.orders.Quarantined, Standby: s.orders.Standby, Asked: s.asked}
	if m := s.orders.Master; m != nil {
		chain.Master = &binlog.Master{UUID: m.UUID, Executed: m.Executed, Lacks: m.Lacks,
			At: s.asked.Add(-time.Duration(m.AgeMs) * time.Millisecond).UTC()}
		if m.FeedLagMs != nil {
			chain.Master.FeedLag = new(time.Duration(*m.FeedLagMs) * time.Millisecond)
		}
	}
	return chain
}

// Report returns the present status of the service.
func (s *Service) Report(now time.Time) wire.Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := wire.Report{Server: s.config.Server, EveryMs: s.config.Every.Milliseconds(), Waiting: s.waiting, Failing: s.failing,
		Drilling: s.drilling,
		Done:     s.done, DoneWhy: s.doneWhy, Stores: []wire.StoreReport{},
		NextMs: LastDueTime(s.config.Product, s.config.Every, now).Add(s.config.Every).Sub(now).Milliseconds()}
	if s.failing != "" {
		r.FailingMs = now.Sub(s.failedFirst).Milliseconds()
	}
	r.Days, r.EndingKeys = s.survey.Days, s.survey.EndingKeys
	if len(s.cuts) > 0 {
		r.Cut = s.cuts[len(s.cuts)-1].Epoch
	}
	if m := s.survey.Newest; m != nil {
		newest := Summarize(*m, now)
		r.Newest = &newest
	}
	if !s.began.IsZero() {
		r.Running = &wire.Running{ForMs: now.Sub(s.began).Milliseconds(), Bytes: s.progress.Bytes, Of: s.progress.Estimate}
	}
	if d := s.survey.Drill; d != nil {
		drill := *d
		drill.AgeMs = now.Sub(d.At).Milliseconds()
		r.Drill = &drill
	}
	holdings, behind := s.holdingsLocked(), ""
	for _, store := range s.survey.Stores {
		if store.AgeMs >= 0 {
			store.AgeMs += now.Sub(s.survey.At).Milliseconds()
		}
		store.ShippedMs = -1
		if ship := s.ships[store.Name]; ship != nil && s.config.Ship {
			behind = cmp.Or(behind, ship.Behind)
			var point time.Time
			point, store.Gap = recoveryPoint(s.survey.Bases[store.Name], ship.Shipped)
			if !ship.away || now.Sub(ship.since) >= shortOutage {
				store.ShipError = ship.err
			}
			if !point.IsZero() {
				store.ShippedMs = max(0, now.Sub(point).Milliseconds())
			}
		}
		if holdings.isKeylessID(store.Newest) {
			store.Newest = ""
			store.AgeMs = -1
			store.ShippedMs = -1
		}
		r.Stores = append(r.Stores, store)
	}
	restorable := holdings.Restorable()
	restorable.Behind, restorable.NoBase, r.Restorable = behind, s.noBase, &restorable
	restorable.NoDrill = cmp.Or(s.config.NoDrill, s.noRoom)
	restorable.Takes = holdings.Recovery(s.survey.Speed).Time()
	restorable.Bases, restorable.EarlyBases, r.Stored = s.config.BaseEvery > 0, s.config.BaseSoonest > 0, s.storedLocked()
	if spaced := s.spacingLocked(true); spaced > s.config.Every {
		r.EveryMs, restorable.SpacedFromMs = spaced.Milliseconds(), r.EveryMs
	}
	if m := s.survey.Newest; m != nil {
		r.InSnapshot = m.GTIDs
		r.NextMs = max(r.NextMs, LastDueTime(s.config.Product, s.config.Every, m.Started).Add(s.spacingLocked(false)).Sub(now).Milliseconds())
	}
	return r
}

// storedLocked returns the transactions that every store has: in its binary log, or if none is shipped, in its newest snapshot.
func (s *Service) storedLocked() (all gtidset.Set) {
	for i, store := range s.config.Stores {
		var has gtidset.Set
		if ship := s.ships[store]; s.config.Ship && ship != nil {
			has = ship.GTIDs
		} else if start := s.survey.Bases[store]; !s.config.Ship && start != nil {
			has = start.GTIDs
		}
		if i > 0 {
			has = has.Common(all)
		}
		all = has
	}
	return all
}

// queueEvent queues a history event to be sent to the leader.
func (s *Service) queueEvent(e wire.Event) {
	e.Server = cmp.Or(e.Server, s.config.Server)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.config.Leader == nil {
		return
	}
	if s.events = append(s.events, e); len(s.events) > maxQueuedEvents {
		s.events = s.events[1:]
	}
}

// sendEvents sends the queued history events to the leader. It stops when the leader is unreachable, and keeps the rest.
func (s *Service) sendEvents(ctx context.Context) {
	for {
		s.mu.Lock()
		if len(s.events) == 0 {
			s.mu.Unlock()
			return
		}
		e := s.events[0]
		s.mu.Unlock()
		send, cancel := context.WithTimeout(ctx, reportTimeout)
		err := s.config.Leader.Note(send, e)
		cancel()
		if err != nil && !errors.Is(err, ErrRefused) {
			return // it is retried after the next report
		}
		s.withLock(func() { s.events = s.events[1:] })
	}
}

func (s *Service) withLock(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}
