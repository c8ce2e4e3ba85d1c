package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Readable is a restored server that the checks can read back.
type Readable interface {
	// Read opens a consistent read view of the server, with one session for each worker.
	Read(ctx context.Context, workers int) (snapshot.Point, error)
}

// ExecutedFunc reads the gtid_executed of a restored server.
type ExecutedFunc func(context.Context) (gtidset.Set, error)

// DiffersError means that an older snapshot plus the binary log after it gives other data than a newer snapshot holds.
type DiffersError struct {
	Older, Newer string
	// Physical and Damaged are true if the newer snapshot is a physical backup, or is damaged.
	Physical, Damaged bool
	// Names lists the objects that differ, each as its kind and name.
	Names []string
}

func (e *DiffersError) Error() string {
	return fmt.Sprintf("snapshot %s holds changes that %s and the binary log after it lack, as after sql_log_bin = 0: %s", e.Newer, e.Older,
		printable.List(e.Names, maxListedNames))
}

// maxListedNames is the most object names that one message lists.
const maxListedNames = 5

// ErrWrongPoint means that the restored server's GTID set is not the requested one.
var ErrWrongPoint = errors.New("it is not at the point that was asked for")

// Reaches returns the GTID set that the server has once the restore is complete.
func (c Choice) Reaches() gtidset.Set {
	if c.History == nil {
		return c.Manifest.GTIDs
	}
	return c.Manifest.GTIDs.Union(c.History.GTIDs)
}

// checkPoint verifies that the GTIDs that a restore has applied (delivered) are the chosen ones, and match the requested point.
func (c Choice) checkPoint(delivered gtidset.Set) error {
	if more := delivered.Minus(c.Reaches()).Union(delivered.Common(c.wanted.Before)); !more.Empty() {
		return fmt.Errorf("%w: it also holds %s", ErrWrongPoint, more)
	}
	if missing := c.Reaches().Union(c.wanted.ToGTIDs).Minus(delivered); !missing.Empty() {
		return fmt.Errorf("%w: it lacks %s", ErrWrongPoint, missing)
	}
	return nil
}

// replayServer is a server that holds the snapshot, and on which the binary log is replayed and checked.
type replayServer struct {
	binlog.Player
	Readable
	executed ExecutedFunc
}

// checkExecuted reads the server's gtid_executed into result, and verifies that it is the requested point.
func (c Choice) checkExecuted(ctx context.Context, read ExecutedFunc, result *Result) error {
	executed, err := read(ctx)
	if err != nil {
		return err
	}
	result.GTIDs = executed.String()
	return c.checkPoint(executed)
}

// withoutClients returns read without the transactions that other clients wrote at the server during the restore, and notes them in
// result. One without rows, such as a FLUSH, is no difference.
func (c Choice) withoutClients(read ExecutedFunc, o Options, result *Result) ExecutedFunc {
	return func(ctx context.Context) (gtidset.Set, error) {
		executed, err := read(ctx)
		more := executed.Minus(c.Reaches())
		if err != nil || more.Empty() || o.WrittenAt == nil {
			return executed, err
		}
		own, change, err := o.WrittenAt(ctx, more)
		if err != nil || own.Empty() {
			return executed, err
		}
		note := snapshot.Note{Text: fmt.Sprintf("another client wrote %s here during the restore, which changed no data", own)}
		if change != "" {
			note = snapshot.Note{Differs: true, Doubt: true, Text: fmt.Sprintf("another client wrote %s here during the restore, such as %s. "+
				"The tables that these transactions change may be wrong", own, change)}
		}
		result.Report.addNotes([]snapshot.Note{note})
		return executed.Minus(own), nil
	}
}

// replayAndVerify replays the binary log. If it passes a newer snapshot, it pauses there and compares the server with that. At the end
// it verifies gtid_executed.
func (c Choice) replayAndVerify(ctx context.Context, server replayServer, o Options, result *Result) error {
	schema, err := c.Schema(ctx)
	if err != nil {
		return err
	}
	replay := newReplay(c.Manifest, schema, c.History, o.Progress)
	replay.RepairRows = c.wanted.Snapshot != "" && !c.wanted.CatchesUp // that restore may be the only way to the data
	addMissing(&replay, schema, result.Report.Notes)
	play := func(h *binlog.History) error {
		replay.History = h
		notes, err := server.Play(ctx, replay)
		result.Report.addNotes(notes)
		return err
	}
	if n := c.newer; n != nil && (c.Manifest.Physical || len(n.redefined)+len(n.unproved) > 0) {
		executed, err := server.executed(ctx)
		if err != nil {
			return err
		}
		if !n.GTIDs.Contains(executed) {
			result.Report.addNotes([]snapshot.Note{{Text: "the server was not compared with snapshot " + n.ID +
				" again: an earlier attempt has replayed past it"}})
		} else if err := play(c.History.Upto(n.GTIDs)); err != nil {
			return err
		} else if err := c.compareServer(ctx, server, schema, o, result); err != nil {
			return err
		}
	}
	if err := play(c.History); err != nil {
		return err
	}
	return c.checkExecuted(ctx, server.executed, result)
}

// compareServer compares a server with the newer snapshot, once the replay has reached that snapshot's GTIDs. older is the schema of the
// snapshot that was loaded.
func (c Choice) compareServer(ctx context.Context, server Readable, older snapshot.Schema, o Options, result *Result) error {
	n, workers := c.newer, sessionsFor(c.newer.checkedBytes, o.Workers)
	point, err := server.Read(ctx, workers)
	if err != nil {
		return err
	}
	defer point.Close()
	have, err := point.Schema(ctx)
	if err != nil {
		return err
	}
	if len(o.rowsOf) > 0 { // the rest comes from the chosen snapshot
		have.Databases, have.Objects = older.Databases, older.Objects
	}
	want, have := o.filterSchema(n.schema), o.filterSchema(have)
	differences := slices.DeleteFunc(compareDefinitions(want, have, sameSeries(n.Version, point.About().Version)), func(d Difference) bool {
		changed := slices.ContainsFunc(n.redefined, func(r Difference) bool { return r.Of == d.Of })
		if isExpiredEvent(d, have, n.Point) {
			return true
		}
		if c.Manifest.Physical { // only the restore's own account is in neither snapshot
			return !changed && d.Extra && d.kind == kindAccount
		}
		if note, only := keptGeneratedIndex(d, want, have); only && changed {
			result.Report.addNotes([]snapshot.Note{note})
			return true
		}
		return !changed || slices.ContainsFunc(result.Report.Notes, func(note snapshot.Note) bool { return note.Of == d.Of })
	})
	names, there := namesOf(differences), map[snapshot.TableID]bool{}
	for _, t := range have.Tables {
		there[t.ID()] = true
	}
	right := slices.DeleteFunc(slices.Clone(want.Tables), func(t snapshot.Table) bool {
		return slices.Contains(names, kindTable+" "+t.ID().String()) || !there[t.ID()]
	})
	unproved := slices.DeleteFunc(slices.Clone(right), func(t snapshot.Table) bool { return !n.unproved[t.ID()] || isMemoryTable(t) })
	other, err := findRowMismatches(ctx, point, workers, unproved, n.Manifest.Summaries())
	if err != nil {
		return err
	}
	for _, t := range other {
		names = append(names, describeRows(t.table.ID()))
	}
	if len(names) == 0 {
		return nil
	}
	// A part is not in its place yet, and a base gives way to a snapshot that has these changes. Any other server goes on to its end.
	if !o.part.Empty() || c.HasFallback(ctx) {
		return c.reportDifferences(names, result)
	}
	c.noteDifferences(names, len(right)-len(other), result)
	return nil
}

// noteDifferences tells which objects (names) of a server differ from the newer snapshot, and how many tables (right) do not.
func (c Choice) noteDifferences(names []string, right int, result *Result) {
	n := c.newer
	text := fmt.Sprintf("snapshot %s holds changes that %s and the binary log after it lack, as after sql_log_bin = 0: %s. No difference "+
		"was found in the other tables (%d)", n.ID, c.Manifest.ID, strings.Join(names, ", "), right)
	if n.Damage == "" {
		text += fmt.Sprintf(". A restore into another place with --snapshot %s --to-gtid '%s' has these changes", n.ID, c.Reaches())
	}
	result.Report.addNotes([]snapshot.Note{{Of: newerSnapshotSubject, Differs: true, Doubt: true, Text: text}})
}

// Defines reports whether a statement in binary log h may change the definition of an object in scope, or change its rows without row
// events.
type Defines func(ctx context.Context, h *binlog.History, scope binlog.Scope) (bool, error)

// compareStored compares the chosen snapshot with the newer one, for cases in which no server replays the binary log. It accepts a changed
// definition if a logged statement names the object, or another whose DDL affects it. defines searches the log for such statements; it may
// be nil if there is no log.
func (c Choice) compareStored(ctx context.Context, defines Defines, o Options, result *Result) error {
	n := c.newer
	if n == nil {
		return nil
	}
	older, err := c.Schema(ctx)
	if err != nil {
		return err
	}
	want, between := o.filterSchema(n.schema), c.History.Upto(n.GTIDs)
	var names, trusted []string
	for _, d := range compareDefinitions(want, o.filterSchema(older), sameSeries(n.Version, c.Manifest.Version)) {
		if isExpiredEvent(d, older, n.Point) {
			continue
		}
		logged := false
		if !between.GTIDs.Empty() {
			if logged, err = defines(ctx, between, explainingScope(d, older, n.schema)); err != nil {
				return err
			}
		}
		if logged {
			trusted = append(trusted, d.Of)
		} else {
			names = append(names, d.Of)
		}
	}
	if len(trusted) > 0 {
		result.Report.addNotes([]snapshot.Note{{Text: fmt.Sprintf("the binary log changes these, and only a restore compares the result with "+
			"snapshot %s: %s", n.ID, printable.List(trusted, maxListedNames))}})
	}
	sums, olderSums := n.Manifest.Summaries(), c.Manifest.Summaries()
	for _, t := range want.Tables {
		if slices.Contains(n.drifted, t.ID()) || n.Logical() && between.GTIDs.Empty() && sums[t.ID()].Sum != olderSums[t.ID()].Sum {
			names = append(names, describeRows(t.ID()))
		}
	}
	return c.reportDifferences(names, result)
}

// describeRows returns "rows of table db.name", for a list of differences.
func describeRows(id snapshot.TableID) string { return "rows of table " + id.String() }

// newerSnapshotSubject is the subject of the operator's note that lists how a restore differs from a newer snapshot.
const newerSnapshotSubject = "newer snapshot"

// reportDifferences returns a DiffersError if any objects (names) differ from the newer snapshot. If the older snapshot was requested by
// name, it only adds a note to result: that restore may be the only way to the data.
func (c Choice) reportDifferences(names []string, result *Result) error {
	if len(names) == 0 {
		return nil
	}
	err := &DiffersError{Older: c.Manifest.ID, Newer: c.newer.ID, Physical: c.newer.Physical, Damaged: c.newer.Damage != "", Names: names}
	if c.wanted.Snapshot == "" {
		return err
	}
	result.Report.addNotes([]snapshot.Note{{Of: newerSnapshotSubject, Differs: true, Text: err.Error()}})
	return nil
}

// filterSchema returns the part of a schema that a restore with these options includes.
func (o Options) filterSchema(s snapshot.Schema) snapshot.Schema {
	outside := func(id snapshot.TableID) bool { return !o.part.Empty() && !o.part.Has(id) }
	s.Databases = slices.DeleteFunc(slices.Clone(s.Databases), func(d snapshot.Database) bool {
		return outside(snapshot.TableID{Database: d.Name})
	})
	s.Tables = slices.DeleteFunc(slices.Clone(s.Tables), func(t snapshot.Table) bool { return outside(t.ID()) })
	s.Objects = slices.DeleteFunc(slices.Clone(s.Objects), func(object snapshot.Object) bool {
		return outside(snapshot.TableID{Database: object.Database, Name: triggerTable(object)}) || o.Without.Events && object.Kind == "event"
	})
	if o.Without.Accounts || !o.part.Empty() {
		s.Accounts = nil
	}
	return s
}

// Passes reports whether the replayed transaction gtid is already contained in a newer logical snapshot. It is false if the chosen snapshot
// was requested by name.
func (c Choice) Passes(gtid gtidset.Set) bool {
	return c.newer != nil && c.newer.Logical() && c.wanted.Snapshot == "" && c.newer.GTIDs.Contains(gtid)
}
