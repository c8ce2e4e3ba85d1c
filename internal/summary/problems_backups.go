package summary

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Backups is what the leader knows of a product's backups.
type Backups struct {
	// Report is the dump service's latest, with its ages as of now. It is nil if none has reported.
	Report *wire.Report
	// Away is true if the service has stopped or is silent. SilentMs is the time since its report.
	Away     bool
	SilentMs int64
	// Heard is true if the watcher has led for so long that every running service has reported to it.
	Heard bool
	// IdentityNotKept is true if the backups are encrypted, and nobody has shown a copy of an identity that opens them.
	IdentityNotKept bool
	// BarsAutoMode is true if mode auto is refused for that. IdentityLost is true if no host has such an identity either.
	BarsAutoMode, IdentityLost bool
}

// live returns the report of a service that runs, or nil. What one that is away said last is no longer known to hold.
func (b Backups) live() *wire.Report {
	if b.Away {
		return nil
	}
	return b.Report
}

// dumpJournalTask returns the task of reading the dump service's log.
func dumpJournalTask(server string) Task {
	const command = "journalctl -u failoverd-dump"
	return Task{Needed: true, Command: command, Text: fmt.Sprintf("Remove the cause. The dump service tries again; %q beside %s has its log.",
		command, server)}
}

// dumpServiceMissing finds nothing at a site that keeps its own backups: one without a dump seat, whose product never had a service.
func (e *examined) dumpServiceMissing() []Problem {
	const command = "systemctl status failoverd-dump"
	b := e.Backups
	dump, hasSeat := e.Seen.Chain.At(topology.Dump)
	switch {
	case b.Report != nil && b.Away:
		return withRemedy(Problem{Since: agoMs(e.Seen.Now, b.SilentMs), stopsBackups: b.Report.Newest == nil,
			Text: fmt.Sprintf("No backups are taken: the dump service beside %s does not report.", b.Report.Server)},
			Task{Needed: true, Command: command, Text: fmt.Sprintf("Start the dump service beside %s: %q there says why it stopped.",
				b.Report.Server, command)}, "")
	case b.Report == nil && b.Heard && (hasSeat || e.Product.Encryption != nil):
		return withRemedy(Problem{Text: "No backups are taken: no dump service reports.", stopsBackups: true},
			Task{Needed: true, Command: command,
				Text: fmt.Sprintf("Set a dump service up beside %s, or check it there with %q.", cmp.Or(dump.Name, "a replica"), command)}, "")
	}
	return nil
}

// maxSnapshotsBehind is how many snapshots a store may lack while they are copied to it.
const maxSnapshotsBehind = 4

func (e *examined) failingBackupStores() (out []Problem) {
	r := e.Backups.live()
	if r == nil {
		return nil
	}
	for _, s := range r.Stores {
		switch {
		case s.Error != "":
			out = append(out, Problem{Subject: s.Name, Level: NeedsYou, Detail: s.Error, Remedy: dumpJournalTask(r.Server),
				Text: fmt.Sprintf("The dump service cannot use %s.", DescribeStore(s.Name)), stopsBackups: r.Newest == nil})
		case s.Behind > maxSnapshotsBehind:
			out = append(out, Problem{Subject: s.Name, Level: AtRisk, Remedy: Task{Text: nothingNow + " The dump service copies them."},
				Text: fmt.Sprintf("Backups are missing in %s: another has %d more.", DescribeStore(s.Name), s.Behind)})
		}
	}
	return out
}

// firstStore is the name of the store that is given without one.
const firstStore = "store"

// DescribeStore returns the words for a store in a sentence.
func DescribeStore(name string) string {
	if name == firstStore {
		return "the object store"
	}
	return "the object store " + name
}

func (e *examined) snapshotFailing() []Problem {
	r := e.Backups.live()
	if r == nil || r.Failing == "" {
		return nil
	}
	return withRemedy(Problem{Since: agoMs(e.Seen.Now, r.FailingMs), Text: "The backups fail.", Detail: r.Failing,
		stopsBackups: r.Newest == nil}, dumpJournalTask(r.Server), "")
}

// taskToSnapshot returns the remedy for a missing or late snapshot.
func (e *examined) taskToSnapshot(r *wire.Report) Task {
	switch product := e.Seen.Chain.Product; {
	case r.Running != nil:
		return Task{Text: nothingNow + " A backup is being taken."}
	case r.Waiting != "":
		return commandTask("explain "+product, "The backup waits: %[2]s. %[1]s has the details.", r.Waiting)
	default:
		return commandTask("backup now "+product, "Take a backup now: %s.")
	}
}

func (e *examined) snapshotMissing() []Problem {
	switch r := e.Backups.live(); {
	case r == nil:
	case r.Newest == nil && slices.ContainsFunc(r.Stores, func(s wire.StoreReport) bool { return s.Error != "" || s.ShipError != "" }):
		// The store that fails may have some.
	case r.Newest == nil:
		return withRemedy(Problem{Text: "There is no backup yet."}, e.taskToSnapshot(r), AtRisk)
	case r.Newest.Diverged:
		return withRemedy(Problem{Text: "The newest backup holds transactions that the chain does not, so a restore does not use it.",
			Detail: r.Newest.ID}, e.taskToSnapshot(r), AtRisk)
	}
	return e.backupsIncomplete()
}

// backupsIncomplete finds that the backups come from a server whose data is not known to be the master's.
func (e *examined) backupsIncomplete() []Problem {
	r := e.Backups.Report
	if r == nil || r.Newest == nil {
		return nil
	}
	p := Problem{Level: AtRisk, Text: fmt.Sprintf("The backups are not known to be complete: they come from %s.", r.Server),
		Remedy: commandTask("verify "+e.Seen.Chain.Product, "Make %[2]s equal to the master: %[1]s says how.", r.Server)}
	server, _ := e.Seen.Chain.Server(r.Server)
	switch {
	case server.Doubt != nil && server.Seat != topology.Master:
		p.Since, p.Detail, p.Cause = server.Doubt.Since, server.Doubt.Why, ServerUnfit
	case e.Seen.DiffersAlike(r.Server):
		p.Detail, p.Cause = "its data differs from the master's"+e.Seen.Difference.Where, MasterDiffers
	default:
		return nil
	}
	return []Problem{p}
}

// SnapshotLimitMs returns the age from which the newest snapshot is late. Where one takes longer than the interval, that time counts.
func SnapshotLimitMs(r wire.Report) int64 {
	const slackMs = 60_000
	if r.Newest == nil {
		return 2*r.EveryMs + slackMs
	}
	return 2*max(r.EveryMs, r.Newest.TookMs) + slackMs
}

func (e *examined) snapshotLate() []Problem {
	r := e.Backups.Report
	if r == nil || r.Newest == nil || r.Newest.AgeMs <= SnapshotLimitMs(*r) {
		return nil
	}
	limit := SnapshotLimitMs(*r)
	p := Problem{Since: agoMs(e.Seen.Now, r.Newest.AgeMs-limit), Grade: gradeOver(r.Newest.AgeMs, limit),
		Text:   fmt.Sprintf("The backups are late: one is due every %s.", console.Age(r.EveryMs)),
		Detail: fmt.Sprintf("the newest is %s old", console.Age(r.Newest.AgeMs))}
	remedy := e.taskToSnapshot(r)
	if e.Backups.Away || !remedy.Needed && r.Running.ForMs > maxRunningLimits*limit {
		remedy = dumpJournalTask(r.Server)
	}
	return withRemedy(p, remedy, AtRisk)
}

// maxRunningLimits is how many times its limit a snapshot may run before a person is asked. A full one takes far longer than the others.
const maxRunningLimits = 10

// gradeOver returns 1 for an age of more than twice its limit.
func gradeOver(ageMs, limitMs int64) int {
	if ageMs > 2*limitMs {
		return 1
	}
	return 0
}

// shippingResumesIn is how long the dump service may report an old error after its server has come back.
const shippingResumesIn = 30 * time.Second

// binlogNotShipped finds no error that a repair of the dump slave explains. The recovery point tells what that costs.
func (e *examined) binlogNotShipped() (out []Problem) {
	r := e.Backups.live()
	if r == nil {
		return nil
	}
	for _, s := range r.Stores {
		p := Problem{Subject: s.Name, Level: NeedsYou, Detail: s.ShipError,
			Text: fmt.Sprintf("The binary log does not reach %s.", DescribeStore(s.Name)), Remedy: dumpJournalTask(r.Server)}
		switch {
		case s.ShipError != "":
			back := e.lastEntry(func(entry *journal.Entry) bool { return entry.Returned == r.Server })
			if p = e.afterDumpSlave(p, r.Server); p.Cause != Repairing && e.Seen.Now.Sub(back) > shippingResumesIn {
				out = append(out, p)
			}
		case s.Gap != "":
			p.Level, p.Detail, p.Remedy = AtRisk, s.Gap, e.taskToSnapshot(r)
			p.Text = fmt.Sprintf("The binary log has a gap in %s.", DescribeStore(s.Name))
			out = append(out, p)
		}
	}
	return out
}

// afterDumpSlave makes p an effect of what is wrong at the server that is backed up, if anything is.
func (e *examined) afterDumpSlave(p Problem, server string) Problem {
	if repairs := e.repair(); len(repairs) > 0 && repairs[0].Subject == server && repairs[0].Level == InProgress && e.Waiting == "" {
		p.Cause, p.Level, p.Remedy = Repairing, AtRisk, Task{}
		return p
	}
	for _, v := range e.shownAlerts() {
		if v.Server == server {
			p.Cause, p.Remedy = ProblemKind(v.Rule), commandTask("explain "+e.Seen.Chain.Product,
				"Bring %[2]s back to work: the backups stand still until then. %[1]s says what is wrong there.", server)
			return p
		}
	}
	return p
}

func (e *examined) recoveryPointBehind() []Problem {
	r := e.Backups.Report
	if r == nil || r.Newest == nil {
		return nil
	}
	point := r.RecoveryPoint()
	stalled := r.Stalled()
	if !point.Behind() && stalled == "" {
		return nil
	}
	p := Problem{Level: NeedsYou, Since: agoMs(e.Seen.Now, point.AgeMs), Grade: gradeOver(point.AgeMs, point.LimitMs),
		Text: "The backups stand still: a restore would lose the latest writes.", Remedy: dumpJournalTask(r.Server),
		Detail: fmt.Sprintf("it would lose the last %s", console.Age(point.AgeMs)), stopsBackups: point.Behind()}
	switch {
	case !point.Known():
		p.Text, p.Detail = "No backup is known to be restorable.", ""
	case !point.Behind(): // the cause is known, and the limit is not reached yet
		p.Level, p.Remedy = AtRisk, Task{}
	}
	if p = e.afterDumpSlave(p, r.Server); p.Cause == "" && !point.Behind() {
		return nil
	}
	if p.Cause == "" && stalled != "" {
		p.Detail += "; " + stalled
	}
	return []Problem{p}
}

func (e *examined) drillFailed() []Problem {
	r := e.Backups.Report
	if r == nil || r.Drill == nil || r.Drill.Passed {
		return nil
	}
	return withRemedy(Problem{Since: agoMs(e.Seen.Now, r.Drill.AgeMs), Text: "The last test restore failed.", Detail: r.Drill.Why},
		commandTask("backup drill "+e.Seen.Chain.Product, "Remove the cause, then try again beside %[2]s: %[1]s.", r.Server), "")
}

// DrillLimitMs returns the age from which the last drill is late.
func DrillLimitMs(r wire.Report) int64 {
	const unscheduledMs = 14 * 24 * 3600_000
	if r.Schedule == nil || r.Schedule.DrillEveryMs == 0 {
		return unscheduledMs
	}
	took := int64(0)
	if r.Drill != nil {
		took = r.Drill.TookMs
	}
	return 2*max(r.Schedule.DrillEveryMs, took) + 60_000
}

func (e *examined) drillLate() []Problem {
	r := e.Backups.Report
	if r == nil || r.Drill == nil || r.Drill.AgeMs <= DrillLimitMs(*r) {
		return nil
	}
	limit := DrillLimitMs(*r)
	p := Problem{Level: AtRisk, Since: agoMs(e.Seen.Now, r.Drill.AgeMs-limit), Grade: gradeOver(r.Drill.AgeMs, limit),
		Text: "The test restore is late.", Detail: fmt.Sprintf("the last one was %s ago", console.Age(r.Drill.AgeMs)),
		Remedy: commandTask("backup drill "+e.Seen.Chain.Product, "Test a backup, beside %[2]s: %[1]s.", r.Server)}
	if r.Drilling {
		p.Remedy = Task{Text: nothingNow + " A test restore is running."}
	}
	return []Problem{p}
}

func (e *examined) identityNotKept() []Problem {
	if !e.Backups.IdentityNotKept || e.Backups.IdentityLost {
		return nil
	}
	return []Problem{{Level: AtRisk, Text: "No copy of the backups' identity is known to be kept elsewhere, and only it opens them.",
		Remedy: commandTask("backup identity "+e.Seen.Chain.Product,
			"Copy the identity to a safe place, and show that copy. %s on the dump slave's host says how.")}}
}

func (e *examined) identityLost() []Problem {
	if !e.Backups.IdentityLost {
		return nil
	}
	return []Problem{{Level: NeedsYou, Text: "No backup can be restored: no host has the backups' identity, and nobody has shown a copy.",
		Remedy: commandTask("backup run --new-key",
			`Begin anew beside %[2]s: %[1]s. If you have a copy, show it instead: "failoverd backup identity %[3]s COPY".`,
			e.Backups.Report.Server, e.Seen.Chain.Product)}}
}

func (e *examined) backupsInClear() []Problem {
	r := e.Backups.Report
	if r == nil || r.Encryption == nil || !r.Encryption.Unchosen {
		return nil
	}
	return []Problem{{Level: AtRisk, Text: "The backups are in clear: whoever reads the store reads every row and password hash.",
		Remedy: commandTask("backup run --encrypt",
			`Choose beside %[2]s: %[1]s encrypts them, and "failoverd backup run --weaken encryption" leaves them in clear.`, r.Server)}}
}
