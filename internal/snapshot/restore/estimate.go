package restore

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// The rates of a host that no drill has measured are rounded results of "make bench WHAT=snapshot".
const (
	// These are per processor. Beyond maxProcessors, the disk is the limit.
	rowBytesPerSecond, fileBytesPerSecond, checkedBytesPerSecond = 20e6, 150e6, 80e6
	transactionsPerSecond                                        = 2000
	maxProcessors                                                = 8
	// A logical restore creates each table, and initializes its server. A physical one writes each file, and starts its server.
	secondsPerTable, secondsToInitialize = 0.016, 6
	secondsPerFile, secondsToStart       = 0.001, 2
	// Large transactions and scans have one processor.
	logBytesPerSecond, scannedBytesPerSecond = 10e6, 200e6
	// A transaction touches so many pages, and so many transactions or checks wait for the disk at once.
	pageBytes, pagesPerTransaction, concurrentReads = 16 << 10, 3, 7
	// timeToStop is what no drill measures: the choice of the backup, and the shutdown of the restored server.
	timeToStop = 2 * time.Second
)

// Effort is what a restore of a new server has to do.
type Effort struct {
	Start snapshot.Manifest
	// Transactions and Log are what is replayed on it.
	Transactions int64
	Log          binlog.Work
	// Checked is how many bytes of rows are compared with a later snapshot.
	Checked int64
}

// CheckedBytes returns about what a restore from start compares with the later ones of these snapshots: the tables that they had to read.
func CheckedBytes(start snapshot.Manifest, snapshots []snapshot.StoredSnapshot) (bytes int64) {
	for _, s := range snapshots {
		if s.Logical() && !s.Full && s.Point.After(start.Point) && s.LastReading().Before(s.Started) {
			bytes = max(bytes, min(s.Totals.ReadBytes, s.Totals.Bytes))
		}
	}
	return bytes
}

// Estimate is how long the two parts of a restore take. Replay includes the checks after it.
type Estimate struct {
	Load, Replay time.Duration
	// Measured is true if a drill has timed this method with about as much data.
	Measured bool
}

// Total returns the time of the whole restore.
func (e Estimate) Total() time.Duration { return e.Load + e.Replay }

// Beats reports whether a physical base with this estimate is chosen before a logical snapshot with the other.
func (e Estimate) Beats(logical Estimate) bool { return e.Total() < logical.Total() }

// Speed estimates restores on one host.
type Speed struct {
	Processors int
	// Drills are the earlier drills, the oldest first. They correct the rates.
	Drills []snapshot.DrillReport
}

// ReadSpeed returns the speed of this host, by the drills in all stores that answer.
func ReadSpeed(ctx context.Context, repository *snapshot.Repository, processors int) Speed {
	s := Speed{Processors: processors}
	for _, p := range repository.Stores {
		drills, _ := repository.Drills(ctx, p) // without them the rates are not corrected
		s.Add(drills)
	}
	return s
}

// Add adds the drills of one store.
func (s *Speed) Add(drills []snapshot.DrillReport) {
	s.Drills = append(s.Drills, drills...)
	slices.SortFunc(s.Drills, func(a, b snapshot.DrillReport) int { return a.Finished.Compare(b.Finished) })
}

// expect returns the seconds that a restore takes at the uncorrected rates.
func (s Speed) expect(e Effort, disk snapshot.Disk) (x snapshot.Expected) {
	processors, totals := float64(min(max(s.Processors, 1), maxProcessors)), e.Start.Totals
	x.Physical = e.Start.Physical
	bytes, files := float64(totals.Bytes), float64(totals.Bytes)
	if !x.Physical {
		files = 1.5*bytes + float64(totals.IndexBytes)/2
	}
	// wait is the time for which so many pages are awaited. After a base, the buffer pool is empty.
	wait := func(pages float64) float64 {
		missed := max(0, 1-float64(disk.PoolBytes)/max(files, 1))
		if x.Physical {
			missed = max(missed, files/max(files+pages*pageBytes, 1))
		}
		return pages * missed * disk.ReadSeconds
	}
	x.Load = secondsToStart + float64(totals.Tables)*secondsPerFile + bytes/processors/fileBytesPerSecond
	if !x.Physical { // the build of the indexes reads the rows again
		x.Load = secondsToInitialize + float64(totals.Tables)*secondsPerTable + (bytes+float64(totals.IndexBytes))/processors/rowBytesPerSecond +
			wait(1.5*bytes/pageBytes)
	}
	transactions, checked, scanned := float64(e.Transactions), float64(e.Checked), float64(e.Log.ScannedBytes)
	x.Replay = max(transactions/transactionsPerSecond/processors, wait(transactions*pagesPerTransaction)/concurrentReads) +
		float64(e.Log.Bytes)/logBytesPerSecond + max(0, float64(e.Log.StatementMs)/1000) + scanned/scannedBytesPerSecond +
		wait(scanned/pageBytes) + checked/checkedBytesPerSecond/processors + wait(1.3*checked/pageBytes)/concurrentReads
	return x
}

// leastTimedReplay is the expected seconds from which a drill's replay shows the rate, and not what it costs to begin one.
const leastTimedReplay = 2

// Estimate returns about how long a restore takes. Each part is corrected by the last drill that passed and had such a part. Until both
// methods have had one, the load of either corrects the other, apart from its waits for the disk.
func (s Speed) Estimate(e Effort) (estimate Estimate) {
	var disk snapshot.Disk
	var load, anyLoad, replay, drilled float64
	for _, d := range s.Drills {
		if !d.Passed || d.Expected.Load <= 0 {
			continue
		}
		replayed := 0.0
		if at := slices.IndexFunc(d.Phases, func(p snapshot.Phase) bool { return p.Name == PhaseReplay }); at >= 0 {
			replayed = d.Phases[at].Seconds
		}
		if disk, anyLoad = d.Disk, (d.RTOSeconds-replayed)/d.Expected.Load; d.Expected.Physical == e.Start.Physical {
			load, drilled = anyLoad, d.Expected.Load
		}
		if d.Expected.Replay >= leastTimedReplay {
			replay = replayed / d.Expected.Replay
		}
	}
	x := s.expect(e, disk)
	seconds := load * x.Load
	if load == 0 {
		seconds = x.Load + (cmp.Or(anyLoad, 1)-1)*s.expect(e, snapshot.Disk{}).Load
	}
	return Estimate{Load: timeToStop + time.Duration(seconds*float64(time.Second)),
		Replay:   time.Duration(cmp.Or(replay, 1) * x.Replay * float64(time.Second)),
		Measured: x.Load > 0.8*drilled && x.Load < 1.25*drilled && (replay > 0 || x.Replay < x.Load/4)}
}

// effort returns what a restore of the choice has to do.
func (c Choice) effort() Effort {
	e := Effort{Start: c.Manifest}
	if c.History != nil {
		e.Transactions, e.Log = c.History.GTIDs.Count(), c.History.Work
	}
	if c.newer != nil {
		e.Checked = c.newer.checkedBytes
	}
	return e
}

// Estimate returns about how long a new server takes to restore the choice.
func (c Choice) Estimate() Estimate { return c.speed.Estimate(c.effort()) }

// EstimatePart returns about how long Temporary takes.
func (c Choice) EstimatePart(schema snapshot.Schema, part Selection) time.Duration {
	e, needed := c.effort(), part.withAncestors(schema.Tables)
	totals := &e.Start.Totals
	totals.Tables, totals.Bytes, totals.IndexBytes = len(needed), 0, 0
	for _, t := range c.Manifest.Tables {
		if at := slices.IndexFunc(needed, func(n snapshot.Table) bool { return n.ID() == t.TableID }); at >= 0 {
			totals.Bytes, totals.IndexBytes = totals.Bytes+t.Bytes, totals.IndexBytes+snapshot.IndexWork(needed[at], t)
		}
	}
	return roundEstimate(c.speed.Estimate(e).Total())
}

// Workers returns how many parallel sessions load a whole server, on a machine with this many processors.
func Workers(processors int) int { return min(max(processors, 4), 32) }
