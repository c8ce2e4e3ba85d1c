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

// A server whose current log was removed by hand writes to a file that no replica can open, and that a restart does not find. Its index
// lists the removed files, so gtid_purged does not show what is gone.

// indexRepair is what gives a server an index of existing files.
type indexRepair struct {
	// rotate is true if the current file has the name of an earlier entry, at which a replica would begin to read.
	rotate bool
	// purgeTo is the oldest existing file, if removed ones are listed before it. Purging those deletes nothing.
	purgeTo string
}

// repairOf returns the next repair of an index, in which a removed file has no bytes.
func repairOf(listed []topology.LogFile) indexRepair {
	oldest := slices.IndexFunc(listed, func(f topology.LogFile) bool { return f.Bytes > 0 })
	if oldest > 0 {
		return indexRepair{purgeTo: listed[oldest].Name}
	}
	current := len(listed) - 1
	first := slices.IndexFunc(listed, func(f topology.LogFile) bool { return f.Name == listed[current].Name })
	return indexRepair{rotate: first < current}
}

// repairIndex repairs the binary log's index as far as MySQL lets it now, and reports whether that changed anything.
func repairIndex(ctx context.Context, session Server) (changed bool, err error) {
	for {
		listed, err := session.List(ctx)
		if err != nil {
			return changed, err
		}
		switch repair := repairOf(listed); {
		case repair.rotate:
			err = session.RotateBinaryLog(ctx)
		case repair.purgeTo != "":
			var oldest string
			oldest, err = session.PurgeTo(ctx, repair.purgeTo)
			if oldest == listed[0].Name { // a replica still reads that file
				return changed, err
			}
		default:
			return changed, nil
		}
		if err != nil {
			return changed, err
		}
		changed = true
	}
}

// repairLogs begins a new file in place of a removed current one, and takes removed binary logs out of the index.
func repairLogs(ctx context.Context, session Server, disk api.Disk) (changed bool, err error) {
	if disk.Holds == api.RelayLog {
		return true, session.RotateRelayLog(ctx)
	}
	rotates := disk.Removed == api.CurrentLogRemoved
	if rotates {
		if err := session.RotateBinaryLog(ctx); err != nil {
			return false, err
		}
	}
	changed, err = repairIndex(ctx, session)
	return changed || rotates, err
}

// needsRepair reports whether the guard has found files missing, and MySQL has the room to do something about it. The applier itself
// takes earlier relay logs out of their index.
func needsRepair(disk api.Disk) bool {
	missing := disk.Removed == api.CurrentLogRemoved || (disk.Removed != api.NoLogRemoved && disk.Holds == api.BinaryLog)
	return missing && disk.FreeBytes >= minRotationSpace
}

// serverLog names one of the two logs of a server.
type serverLog struct {
	product, server string
	kind            api.FileKind
}

// repairSchedule is what a guard last found missing of a log, and when that may be repaired.
type repairSchedule struct {
	removed api.Removal
	from    time.Time
}

// movedLogsGrace is how long earlier logs stay in the index. A person may be moving them to another disk, and link to them afterwards.
const movedLogsGrace = time.Hour

// after returns the schedule once the guard has reported this.
func (r repairSchedule) after(removed api.Removal, now time.Time) repairSchedule {
	switch {
	case removed == r.removed:
		return r
	case removed == api.EarlierLogsRemoved && r.removed == api.NoLogRemoved:
		return repairSchedule{removed, now.Add(movedLogsGrace)}
	}
	return repairSchedule{removed, now}
}

// repairRemovedLogs is the leader's loop for the servers whose guards find logs missing. It also runs in a pause, and without purgeLogs.
func (s *Service) repairRemovedLogs(term context.Context) {
	schedules := map[serverLog]repairSchedule{}
	var wg sync.WaitGroup
	defer wg.Wait()
	for s.Open != nil && retry.Sleep(term, lookEvery) {
		for product, p := range s.Runner.Watcher.State().Products {
			for _, server := range p.Chain.Servers {
				for _, disk := range s.Guards.Disks(server) {
					now := time.Now()
					log := serverLog{product, server.Name, disk.Holds}
					schedule := schedules[log].after(disk.Removed, now)
					if needsRepair(disk) && !now.Before(schedule.from) && s.mayRepair(term, product, server.Name) {
						schedule.from = now.Add(answerTimeout)
						wg.Go(func() { s.repairAndRecord(term, product, server, disk) })
					}
					schedules[log] = schedule
				}
			}
		}
	}
}

// mayRepair reports whether a server's log may be rotated now. A rotation would wait for commits that wait, and hold up all others.
func (s *Service) mayRepair(ctx context.Context, product, server string) bool {
	live, err := s.Runner.Watcher.Live(ctx, product, false)
	if err != nil || live.Case.Chain.Mode != topology.Auto || s.Runner.Promotes(product) {
		return false
	}
	seen := live.Case.Assess()
	return seen.Up(server) && seen.Stalled() == 0
}

// repairAndRecord repairs one log of a server, and puts that into the history.
func (s *Service) repairAndRecord(ctx context.Context, product string, server topology.Server, disk api.Disk) {
	limited, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	session := s.Open(limited, server)
	defer session.Close()
	changed, err := repairLogs(limited, session, disk)
	if !changed { // the guard goes on reporting it
		return
	}
	why := "binary logs of " + server.Name + " were removed by hand: \"failoverd purge-logs " + product + "\" makes room safely"
	if disk.Holds == api.RelayLog {
		why = "relay logs of " + server.Name + " were removed by hand, and can be the only copy of an acknowledged write"
	}
	_ = s.Runner.Commit(ctx, requests.Caller{Actor: "failoverd"}, journal.Chore(product, server.Name, journal.RepairOfLogs, why, err))
}
