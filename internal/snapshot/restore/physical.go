package restore

import (
	"context"
)

// Work estimates the bytes that a restore writes through its server: rows and binary log, but not the files of a physical backup.
func (c Choice) Work() int64 {
	work := int64(1)
	if c.Manifest.Logical() {
		work += c.Manifest.Totals.Bytes
	}
	if c.History != nil {
		// The stored log is compressed, and a row that it changes needs its whole page in memory.
		const pageBytes = 16 << 10
		work += 4*c.History.Bytes + min(c.History.GTIDs.Count()*pageBytes, c.Manifest.Totals.Bytes)
	}
	return work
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
