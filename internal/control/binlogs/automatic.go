package binlogs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	lookEvery = time.Second
	// Unless a disk fills fast, a product rests after a pass until the guards have measured again, and longer after one in vain.
	shortRest, longRest = 7 * time.Second, time.Minute
	// horizon is for how long a disk must have room at its present rate.
	horizon = 5 * time.Minute
	// recordEvery keeps a small disk from filling the history.
	recordEvery = time.Hour
)

// shortage returns how many bytes a disk is to get back, or 0. That begins at 15 % free, before anybody is paged, and ends at 20 %. A disk
// that fills within minutes is kept half free.
func shortage(d api.Disk) int64 {
	least := max(d.SizeBytes*15/100, min(d.SizeBytes/2, d.FillRate*int64(horizon.Seconds())))
	if d.Holds == api.DataFiles || d.FreeBytes >= least {
		return 0
	}
	return least + d.SizeBytes/20 - d.FreeBytes
}

// fillsFast reports whether a disk of logs will be full within the horizon.
func fillsFast(d api.Disk) bool {
	return d.Holds != api.DataFiles && d.FullIn() > 0 && d.FullIn() < horizon
}

// largeLog returns the size from which a log of this disk is ended early, so that it can be purged in time.
func largeLog(d api.Disk) int64 { return d.SizeBytes / 50 }

func binaryLogShortage(disks api.Disks) int64 {
	if i := slices.IndexFunc(disks, func(d api.Disk) bool { return d.Holds == api.BinaryLog }); i >= 0 {
		return shortage(disks[i])
	}
	return 0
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
	running              sync.Mutex
	restsUntil, recorded time.Time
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
}

// KeepDisksFree is the leader's loop for the products with purgeLogs. It purges the oldest logs, and no more than a disk needs.
func (s *Service) KeepDisksFree(term context.Context) {
	schedules := map[string]*schedule{}
	var wg sync.WaitGroup
	defer wg.Wait()
	for retry.Sleep(term, lookEvery) {
		for name, p := range s.Runner.Watcher.State().Products {
			due, urgent := s.due(p.Chain, time.Now())
			if due && schedules[name] == nil {
				schedules[name] = &schedule{}
			}
			if own := schedules[name]; due && own.running.TryLock() {
				wg.Go(func() {
					defer own.running.Unlock()
					full := s.anyFull(p.Chain)
					if !own.allows(time.Now(), urgent, full) {
						return
					}
					all, _ := s.pass(term, name, api.PurgeRequest{}, binaryLogShortage) // the disk's problem says what stood in the way
					own.note(time.Now(), full, all)
					if time.Since(own.recorded) > recordEvery && s.record(term, requests.Caller{Actor: "failoverd"}, name, all) {
						own.recorded = time.Now()
					}
					if !urgent {
						retry.Sleep(term, shortRest)
					}
				})
			}
		}
	}
}
