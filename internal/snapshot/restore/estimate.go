package restore

import (
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// The speeds for estimating restore time are rounded results of "make bench WHAT=snapshot". Only their ratios decide between methods.
const (
	// rowBytesPerSecond and fileBytesPerSecond are per processor. Beyond maxProcessors, the disk is the limit.
	rowBytesPerSecond  = 15e6
	fileBytesPerSecond = 150e6
	maxProcessors      = 8
	// A logical restore creates each table, and initializes its server. A physical one writes each file, and starts its server.
	secondsPerTable, secondsToInitialize = 0.016, 8
	secondsPerFile, secondsToStart       = 0.001, 4
	// A replay is bound by its commits or by its rows.
	transactionsPerSecond = 3000
	logBytesPerSecond     = 10e6
)

// estimate returns about how long a new server with that many CPUs takes to load the snapshot, and to replay the binary log after it.
func (c Choice) estimate(processors int) (load, replay time.Duration) {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	bytes, entries := float64(c.Manifest.Totals.Bytes)/float64(min(max(processors, 1), maxProcessors)), float64(c.Manifest.Totals.Tables)
	load = seconds(secondsToInitialize + entries*secondsPerTable + bytes/rowBytesPerSecond)
	if c.Manifest.Physical {
		load = seconds(secondsToStart + entries*secondsPerFile + bytes/fileBytesPerSecond)
	}
	if h := c.History; h != nil {
		replay = seconds(float64(h.GTIDs.Count())/transactionsPerSecond + float64(h.Bytes)/logBytesPerSecond)
	}
	return load, replay
}

// Estimate returns about how long a new server takes to restore m, and to replay so many small transactions.
func Estimate(m snapshot.Manifest, transactions int64, processors int) time.Duration {
	load, _ := Choice{Manifest: m}.estimate(processors)
	return load + time.Duration(transactions)*(time.Second/transactionsPerSecond)
}

// EstimatePart returns about how long Temporary takes.
func (c Choice) EstimatePart(schema snapshot.Schema, part Selection, processors int) time.Duration {
	needed := part.withAncestors(schema.Tables)
	c.Manifest.Totals.Tables = len(needed)
	for _, t := range c.Manifest.Tables {
		if !slices.ContainsFunc(needed, func(n snapshot.Table) bool { return n.ID() == t.TableID }) {
			c.Manifest.Totals.Bytes -= t.Bytes
		}
	}
	load, replay := c.estimate(processors)
	return roundEstimate(load + replay)
}

// Workers returns how many parallel sessions load a whole server, on a machine with this many processors.
func Workers(processors int) int { return min(max(processors, 4), 32) }

// indexWork returns how many bytes of rows can be loaded in the time that the table's secondary indexes take to build.
func indexWork(t snapshot.Table, rows snapshot.TableSummary) (bytes int64) {
	const perEntry, perFulltextByte = 100, 4
	d, _ := sqltext.ParseDefinition(t.Create) // else its indexes are not deferred
	for _, item := range d.Items {
		if sqltext.IsFulltext(item) {
			bytes += perFulltextByte * rows.Bytes
		} else if sqltext.KeyName(item) != "" {
			bytes += perEntry * rows.Rows
		}
	}
	return bytes
}

// The phases that only the restore of a new server has.
const (
	PhaseUnpack   = "unpack"
	PhaseStartNew = "start"
	PhaseStop     = "stop"
)

// Meter returns a progress callback (report) that adds the time left of the whole restore, and calls tell at each new phase and once a
// second. Call stop at the end; tell is not called afterwards. processors is the number of CPUs.
func (c Choice) Meter(processors int, tell func(Progress)) (report func(Progress), stop func()) {
	var m etaMeter
	m.load, m.replay = c.estimate(processors)
	m.began = time.Now()
	var mu sync.Mutex
	var ticking sync.WaitGroup
	stopped := make(chan struct{})
	ticking.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-time.After(time.Second):
			}
			mu.Lock()
			if m.last.Phase != "" {
				tell(m.progressAt(time.Now()))
			}
			mu.Unlock()
		}
	})
	report = func(p Progress) {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); m.update(p, now) {
			tell(m.progressAt(now))
		}
	}
	return report, func() { close(stopped); ticking.Wait() }
}

// etaMeter computes the time left of a restore: from the estimate at first, and then from the rate that a phase reports.
type etaMeter struct {
	load, replay time.Duration // the estimate
	began        time.Time     // when the load began, and later when the replay began
	last         Progress
	// ends is when the load or the replay will end at the rate that was last reported; zero before that.
	ends time.Time
}

// update records a progress report, and reports whether it starts a new phase.
func (m *etaMeter) update(p Progress, now time.Time) (begins bool) {
	begins, m.last = p.Phase != m.last.Phase, p
	if begins && p.Phase == PhaseReplay {
		m.began, m.ends = now, time.Time{}
	}
	if p.Left > 0 {
		m.ends = now.Add(p.Left)
	}
	return begins
}

// progressAt returns the last progress report, with the time left as of now.
func (m *etaMeter) progressAt(now time.Time) Progress {
	p, takes, later := m.last, m.load, m.replay
	switch p.Phase {
	case PhaseReplay:
		takes, later = m.replay, 0
	case PhaseStop:
		p.Left = 0 // nothing is known of how long mysqld flushes
		return p
	}
	ends := m.ends
	if ends.IsZero() {
		ends = m.began.Add(takes)
	}
	p.Left = (max(ends.Sub(now), 0) + later).Round(time.Second)
	return p
}
