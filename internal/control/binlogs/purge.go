package binlogs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Server is one session at a server. So a purge cannot reach a mysqld that has restarted since its files were listed.
type Server interface {
	// List returns the names and sizes in the binary log's index, the oldest first. A file that was removed by hand has no bytes.
	List(ctx context.Context) ([]topology.LogFile, error)
	// Files returns the binary logs that exist, the oldest first.
	Files(ctx context.Context) ([]topology.LogFile, error)
	// Following returns the sessions that follow the log, and do not only read a part of it once.
	Following(ctx context.Context) ([]uint64, error)
	// Expiry returns the age at which MySQL itself removes a log, or 0 if it never does.
	Expiry(ctx context.Context) (time.Duration, error)
	// PurgeTo removes the files before this one, and returns the name of the oldest that is left.
	PurgeTo(ctx context.Context, file string) (oldest string, err error)
	RotateBinaryLog(ctx context.Context) error
	RotateRelayLog(ctx context.Context) error
	Close()
}

// Guards gives access to the guards beside the servers.
type Guards interface {
	Disks(topology.Server) api.Disks
	// FreeReserve has the guard give up the space that it holds, and waits a moment for that.
	FreeReserve(context.Context, topology.Server)
}

// Service purges. It is safe for concurrent use.
type Service struct {
	Runner requests.Runner
	Guards Guards
	Open   func(context.Context, topology.Server) Server
	// Stored returns what all stores of a product's backups have, and what the newest snapshot has. reported is false if no dump service has
	// told this leader anything.
	Stored func(product string) (has, inSnapshot gtidset.Set, reported bool)

	mu     sync.Mutex
	latest map[string]outcome // by product
}

// outcome is the result of a product's latest purge.
type outcome struct {
	servers []api.PurgedLogs
	at      time.Time
}

const (
	// A server has answerTimeout to list its files. At a full disk MySQL holds its log's lock, and tries to write again after a minute.
	answerTimeout   = 20 * time.Second
	fullDiskTimeout = 75 * time.Second
	// shippingTime is how long the end of a log takes to reach the replicas and the store.
	shippingTime = 8 * time.Second
	// minRotationSpace is the least free space at which a new log is begun. MySQL aborts if it cannot make one.
	minRotationSpace = 4 << 20
	// reportAgeSeconds is how old a guard's measurement may be.
	reportAgeSeconds = 5
)

// Purge removes all that may be removed, at every server of the product.
func (s *Service) Purge(ctx context.Context, by requests.Caller, product string, ask api.PurgeRequest) ([]api.PurgedLogs, error) {
	p, err := s.Runner.Product(product)
	if err != nil {
		return nil, err
	}
	for _, name := range ask.Without {
		isReader := slices.ContainsFunc(p.LogReaders, func(r journal.LogReader) bool { return r.Host == name })
		if server, known := p.Chain.Server(name); !known && !isReader && name != topology.AnyPeer {
			return nil, requests.NoServerError(p.Chain, name)
		} else if server.Seat == topology.Master || p.Chain.IsAcker(name) {
			return nil, api.Errorf(api.Refused, "writes depend on %s, so its binary logs are kept", name).WithHelp("leave --without %s out", name)
		}
	}
	everything := func(api.Disks) wanted { return wanted{old: math.MaxInt64, recent: math.MaxInt64} }
	all, err := s.pass(ctx, product, ask, everything)
	if slices.ContainsFunc(all, func(one api.PurgedLogs) bool { return one.Rotated }) && retry.Sleep(ctx, shippingTime) {
		if again, err := s.pass(ctx, product, ask, everything); err == nil && len(again) == len(all) {
			for i, first := range all {
				all[i] = again[i]
				all[i].Files, all[i].Bytes = first.Files+again[i].Files, first.Bytes+again[i].Bytes
			}
		}
	}
	if ask.DryRun || err != nil {
		return all, err
	}
	s.record(ctx, by, product, journal.PurgeOfLogs, all)
	return all, s.forget(ctx, by, product, ask.Without)
}

// record puts a purge into the history, and reports whether there was one. It comes afterwards: the journal's disk may be the full one.
func (s *Service) record(ctx context.Context, by requests.Caller, product, what string, all []api.PurgedLogs) bool {
	var parts []string
	for _, one := range all {
		if one.Files == 0 {
			continue
		}
		part := fmt.Sprintf("%s before %s (%s)", one.Server, one.Oldest, console.Size(one.Bytes))
		if len(one.TakenFrom) > 0 {
			part += ", with logs that were kept for " + strings.Join(one.TakenFrom, " and ")
		}
		parts = append(parts, part)
	}
	return len(parts) > 0 && s.Runner.Commit(ctx, by, journal.Chore(product, "", what, strings.Join(parts, ", "), nil)) == nil
}

// visit is one server during a pass.
type visit struct {
	topology.Server
	session Server
	disks   api.Disks
	files   []topology.LogFile
	// following are the sessions that follow its log. expiry is 0 if it has not answered.
	following []uint64
	expiry    time.Duration
	err       error
}

// visitAll calls ask for each server that is alive, side by side. The caller must call closeAll.
func (s *Service) visitAll(seen *topology.Assessment, ask func(*visit)) []visit {
	var wg sync.WaitGroup
	visits := make([]visit, len(seen.Chain.Servers))
	for i, server := range seen.Chain.Servers {
		visits[i] = visit{Server: server, disks: s.Guards.Disks(server), err: errors.New("it does not answer")}
		if seen.Alive(server.Name) {
			wg.Go(func() { ask(&visits[i]) })
		}
	}
	wg.Wait()
	return visits
}

func closeAll(visits []visit) {
	for _, v := range visits {
		if v.session != nil {
			v.session.Close()
		}
	}
}

// askForReaders opens the session. Without an answer, the server's readers count as away.
func (s *Service) askForReaders(ctx context.Context, v *visit) {
	v.session = s.Open(ctx, v.Server)
	v.following, _ = v.session.Following(ctx)
	expiry, err := v.session.Expiry(ctx)
	if err == nil {
		v.expiry = cmp.Or(expiry, forEver)
	}
}

// pass lists the files of all servers, and then purges at each as much as want says for its disks.
func (s *Service) pass(ctx context.Context, product string, ask api.PurgeRequest, want func(api.Disks) wanted) ([]api.PurgedLogs, error) {
	before, err := s.settled(ctx, product)
	if err != nil {
		return nil, err
	}
	visits := s.visitAll(before.Assess(), func(v *visit) { s.list(ctx, v, ask.DryRun) })
	defer closeAll(visits)
	now, err := s.settled(ctx, product) // the lists may have taken a minute
	if err != nil {
		return nil, err
	}
	need := s.needs(now, visits, ask.Without)
	var wg sync.WaitGroup
	all := make([]api.PurgedLogs, len(visits))
	for i, v := range visits {
		wg.Go(func() { all[i] = v.purge(ctx, need, want(v.disks), ask.DryRun) })
	}
	wg.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest == nil {
		s.latest = map[string]outcome{}
	}
	if !ask.DryRun {
		latest := outcome{at: time.Now()}
		for i, v := range visits {
			if slices.ContainsFunc(v.disks, func(d api.Disk) bool { d.FreeBytes += all[i].Bytes; return d.Low() }) {
				latest.servers = append(latest.servers, all[i])
			}
		}
		s.latest[product] = latest
	}
	return all, nil
}

// settled returns what is known of a product, unless its master is being changed.
func (s *Service) settled(ctx context.Context, product string) (topology.Case, error) {
	live, err := s.Runner.Watcher.Live(ctx, product, false)
	switch {
	case err != nil:
	case s.Open == nil:
		err = api.Errorf(api.Refused, "this watcher has no connection for that")
	case s.Runner.Promotes(product) && !s.anyFull(live.Case.Chain): // else the promotion may be waiting for that space
		err = api.Errorf(api.Refused, "the master of %s is being changed", product).WithHelp("repeat the command in a moment")
	}
	return live.Case, err
}

func (s *Service) anyFull(chain topology.Chain) bool {
	return slices.ContainsFunc(chain.Servers, func(at topology.Server) bool { return slices.ContainsFunc(s.Guards.Disks(at), api.Disk.Full) })
}

func (s *Service) list(ctx context.Context, v *visit, dryRun bool) {
	timeout := answerTimeout
	if slices.ContainsFunc(v.disks, api.Disk.Full) && !dryRun {
		s.Guards.FreeReserve(ctx, v.Server)
		timeout = fullDiskTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s.askForReaders(ctx, v)
	v.files, v.err = v.session.Files(ctx)
}

// needs returns all who may need the logs.
func (s *Service) needs(c topology.Case, visits []visit, without []string) (need needs) {
	listed := map[string][]topology.LogFile{}
	for _, v := range visits {
		listed[v.Name] = v.files
	}
	need.away = memoryOf(s.remembered(c.Chain.Product), c.Assess(), visits).awayReaders(without)
	need.readers = knownReaders(c, slices.Concat(without, beyondHelp(c, listed)))
	p, err := s.Runner.Product(c.Chain.Product)
	_, hasDumpSlave := c.Chain.At(topology.Dump)
	if has, inSnapshot, reported := s.Stored(c.Chain.Product); reported || hasDumpSlave || err != nil || p.Encryption != nil {
		need.readers, need.nextSnapshot = append(need.readers, reader{theBackups, has}), []reader{{theBackups, inSnapshot}}
	}
	for _, v := range visits {
		if v.session != nil {
			need.readers = append(need.readers, outsideReaders(c, v.Name, v.files)...)
		}
	}
	return need
}

// purge removes what is wanted. If the disk is short of space still, it ends the large logs that are being written, so that they can go
// next: max_binlog_size may be more than the disk has.
func (v visit) purge(ctx context.Context, need needs, want wanted, dryRun bool) api.PurgedLogs {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	old := oldFiles(v.files, v.disks, need.nextSnapshot)
	n, neededBy, takenFrom := want.choose(v.files, need, old)
	if n > 0 && !dryRun {
		var oldest string
		oldest, v.err = v.session.PurgeTo(ctx, v.files[n].Name)
		n = max(0, slices.IndexFunc(v.files, func(f topology.LogFile) bool { return f.Name == oldest }))
	}
	out := api.PurgedLogs{Server: v.Name, Files: n, NeededBy: neededBy, Recent: n > old || n > 0 && takenFrom != nil, TakenFrom: takenFrom}
	for i, f := range v.files {
		if i < n {
			out.Bytes += f.Bytes
		} else {
			out.Oldest, out.KeptBytes = v.files[n].Name, out.KeptBytes+f.Bytes
		}
	}
	for _, d := range v.disks {
		if d.Holds == api.BinaryLog {
			d.FreeBytes += out.Bytes
		}
		switch large := largeLog(d); {
		case dryRun || v.err != nil || shortage(d) == 0 && !fillsFast(d) || d.FreeBytes < minRotationSpace+d.FillRate*reportAgeSeconds:
		case d.Holds == api.BinaryLog && v.files[len(v.files)-1].Bytes > large:
			v.err, out.Rotated = v.session.RotateBinaryLog(ctx), true
		case d.Holds == api.RelayLog && d.LogBytes > large: // the applier removes what it has executed
			v.err = v.session.RotateRelayLog(ctx)
		}
	}
	if v.err != nil {
		out.Error = v.err.Error()
	}
	return out
}

// Latest returns what a purge of the last minutes did at a server whose disk stayed low, or nil.
func (s *Service) Latest(product, server string) *api.PurgedLogs {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.latest[product].servers {
		if one.Server == server && time.Since(s.latest[product].at) < 2*time.Minute {
			return &one
		}
	}
	return nil
}
