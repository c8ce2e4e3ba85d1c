package binlogs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	lookEvery = time.Second
	// Unless a disk fills fast, a product rests after a pass until the guards have measured again, and longer after one in vain.
	shortRest, longRest = 7 * time.Second, time.Minute
	// horizon is for how long a disk must have room at its present rate.
	horizon = 5 * time.Minute
	// lastMinute is for how long a disk must have room, before recent logs go too.
	lastMinute = time.Minute
	// recordEvery keeps a small disk from filling the history.
	recordEvery, recordRecentEvery = time.Hour, 10 * time.Minute
)

// shortage returns how many bytes a disk is to get back from old logs, or 0. That begins at 15 % free, and ends at 20 %.
func shortage(d api.Disk) int64 { return lacks(d, 15, 5, horizon) }

// emergency returns how many bytes a disk that is about to be full is to get back from any log, or 0. That begins at 2 %, and ends at 4 %.
func emergency(d api.Disk) int64 { return lacks(d, 2, 2, lastMinute) }

// lacks returns the bytes that bring a disk to a margin above its least free space, if it is below that. The least is a percentage, or
// what the disk loses in the time that it must last, up to half of it.
func lacks(d api.Disk, percent, marginPercent int64, mustLast time.Duration) int64 {
	least := max(d.SizeBytes*percent/100, min(d.SizeBytes/2, d.FillRate*int64(mustLast.Seconds())))
	if d.Holds == api.DataFiles || d.FreeBytes >= least {
		return 0
	}
	return least + d.SizeBytes*marginPercent/100 - d.FreeBytes
}

// fillsFast reports whether a disk of logs will be full within the horizon.
func fillsFast(d api.Disk) bool {
	return d.Holds != api.DataFiles && d.FullIn() > 0 && d.FullIn() < horizon
}

// largeLog returns the size from which a log of this disk is ended early, so that it can be purged in time.
func largeLog(d api.Disk) int64 { return d.SizeBytes / 50 }

// logDisk returns the disk of the binary log. One that is not known lacks nothing.
func logDisk(disks api.Disks) api.Disk {
	if i := slices.IndexFunc(disks, func(d api.Disk) bool { return d.Holds == api.BinaryLog }); i >= 0 {
		return disks[i]
	}
	return api.Disk{}
}

func wantedAutomatically(disks api.Disks) wanted {
	return wanted{old: shortage(logDisk(disks)), recent: emergency(logDisk(disks)), saved: logDisk(disks)}
}

// due reports whether the product purges by itself now, and whether a disk is about to be full.
func (s *Service) due(chain topology.Chain, now time.Time) (due, urgent bool) {
	if !chain.Policy.PurgeLogs || chain.Mode != topology.Auto || chain.Paused(now) {
		return false, false
	}
	for _, server := range chain.Servers {
		for _, d := range s.Guards.Disks(server) {
			due, urgent = due || shortage(d) > 0 || fillsFast(d) && d.LogBytes > largeLog(d), urgent || fillsFast(d)
		}
	}
	return due, urgent
}

// schedule is the state of one product's automatic purge.
type schedule struct {
	running    sync.Mutex
	restsUntil time.Time
	// old and recent are the purges of either kind.
	old, recent tally
	// spentReserve is true if a pass at a full disk has freed nothing. Each such pass halves the reserve, and the rest is left to a person.
	spentReserve bool
}

func (own *schedule) allows(now time.Time, urgent, full bool) bool {
	return !(full && own.spentReserve) && (urgent || !now.Before(own.restsUntil))
}

// note records the result of a pass, before which a disk was full or not.
func (own *schedule) note(now time.Time, full bool, all []api.PurgedLogs) {
	freed := slices.ContainsFunc(all, func(one api.PurgedLogs) bool { return one.Files > 0 })
	own.spentReserve = !freed && (full || own.spentReserve)
	if !freed && !slices.ContainsFunc(all, func(one api.PurgedLogs) bool { return one.Rotated }) {
		own.restsUntil = now.Add(longRest)
	}
	for _, one := range all {
		if one.Recent {
			own.recent.add(one, now)
		} else if one.Files > 0 {
			own.old.add(one, now)
		}
	}
}

// tally is what purges have taken at each server, since they last paused for a day.
type tally struct {
	taken []api.PurgedLogs
	// grown is when it last changed, and recorded when it last went into the history.
	grown, recorded time.Time
}

func (t *tally) add(one api.PurgedLogs, now time.Time) {
	if now.Sub(t.grown) > api.RecentLogs {
		t.taken = nil
	}
	t.grown = now
	if i := slices.IndexFunc(t.taken, func(other api.PurgedLogs) bool { return other.Server == one.Server }); i >= 0 {
		one.Files, one.Bytes = one.Files+t.taken[i].Files, one.Bytes+t.taken[i].Bytes
		told := t.taken[i].TakenFrom
		one.TakenFrom = slices.Compact(slices.Sorted(slices.Values(slices.Concat(told, one.TakenFrom))))
		if len(one.TakenFrom) > len(told) { // a further reader is told at once
			t.recorded = time.Time{}
		}
		t.taken[i] = one
	} else { // a further server is told at once
		t.taken, t.recorded = append(t.taken, one), time.Time{}
	}
}

func (t *tally) isDue(now time.Time, every time.Duration) bool {
	return t.grown.After(t.recorded) && now.Sub(t.recorded) > every
}

// recordDue puts the purges into the history, if their time has come. What fails is tried again.
func (s *Service) recordDue(ctx context.Context, product string, own *schedule) {
	record := func(what string, t *tally, every time.Duration) {
		if t.isDue(time.Now(), every) && s.record(ctx, requests.Caller{Actor: "failoverd"}, product, what, t.taken) {
			t.recorded = time.Now()
		}
	}
	record(journal.PurgeOfLogs, &own.old, recordEvery)
	record(journal.PurgeOfRecentLogs, &own.recent, recordRecentEvery)
}

// KeepDisksFree is the leader's loop for the products with purgeLogs. It purges the oldest logs, and no more than a disk needs. It
// remembers the readers of all products, for a person may purge too.
func (s *Service) KeepDisksFree(term context.Context) {
	schedules := map[string]*schedule{}
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.rememberReaders(term) })
	wg.Go(func() { s.repairRemovedLogs(term) })
	for retry.Sleep(term, lookEvery) {
		for name, p := range s.Runner.Watcher.State().Products {
			due, urgent := s.due(p.Chain, time.Now())
			if due && schedules[name] == nil {
				schedules[name] = &schedule{}
			}
			if own := schedules[name]; own != nil && own.running.TryLock() {
				wg.Go(func() {
					defer own.running.Unlock()
					full := s.anyFull(p.Chain)
					if !due || !own.allows(time.Now(), urgent, full) {
						s.recordDue(term, name, own)
						return
					}
					all, _ := s.pass(term, name, api.PurgeRequest{}, wantedAutomatically) // the disk's problem says what stood in the way
					own.note(time.Now(), full, all)
					s.recordDue(term, name, own)
					if !urgent {
						retry.Sleep(term, shortRest)
					}
				})
			}
		}
	}
}
