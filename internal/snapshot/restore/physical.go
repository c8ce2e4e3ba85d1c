package restore

import (
	"context"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Size is what a restore asks of a new server, in bytes.
type Size struct {
	// Work is about how much is written through the server: rows and binary log, but not the files of a physical backup.
	Work int64
	// Disk is the least room that it needs.
	Disk int64
}

// Size returns the size of a restore of the tables that are wanted. Nil means all.
func (c Choice) Size(wanted func(snapshot.TableID) bool) Size {
	bytes := c.Manifest.Totals.Bytes
	for _, t := range c.Manifest.Tables {
		if wanted != nil && !wanted(t.TableID) {
			bytes -= t.Bytes
		}
	}
	s := Size{Work: 1, Disk: bytes - c.Manifest.Totals.HoleBytes}
	if c.Manifest.Logical() {
		s.Work, s.Disk = s.Work+bytes, bytes+bytes/4
	}
	if c.History != nil {
		// The stored log is compressed, and a row that it changes needs its whole page in memory.
		s.Work += 4*c.History.Bytes + min(c.History.GTIDs.Count()*pageBytes, bytes)
		s.Disk += 2 * c.History.Bytes
	}
	return s
}

// ReportPhase reports the start of a phase to the Progress callback, if there is one.
func (o Options) ReportPhase(phase string) {
	if o.Progress != nil {
		o.Progress(Progress{Phase: phase})
	}
}

// AfterUnpack finishes a physical restore: it replays the binary log on the server that was started on the unpacked files. executed reads
// the server's gtid_executed, and result receives the outcome.
func (c Choice) AfterUnpack(ctx context.Context, server Server, executed ExecutedFunc, o Options, result *Result) error {
	result.GTIDs = c.Manifest.GTIDs.String()
	c, err := c.withHistory(ctx)
	if err != nil {
		return err
	}
	if c.History != nil {
		if err := c.replay(ctx, server, executed, o, result); err != nil {
			return &ReplayError{err}
		}
		return nil
	}
	notes, err := server.DisabledEvents(ctx)
	if result.Report.Notes = append(result.Report.Notes, notes...); err != nil {
		return err
	}
	return c.checkExecuted(ctx, executed, result)
}
