package summary

import (
	"slices"

	"github.com/failoverd/failoverd/internal/topology"
)

type kinds = []ProblemKind

// causeRow says that a problem of one of these kinds explains those of others, so that one fault makes one entry and one message.
type causeRow struct {
	causes, effects kinds
	// scope reports whether this cause reaches this effect. Without one, it reaches all in the product.
	scope func(e *examined, cause, effect Problem) bool
	bond  bond
}

// bond is what a cause and its effect do to each other.
type bond int

const (
	covers   bond = iota // an effect that has no cause yet and is no worse than this one
	excuses              // an effect that has no cause yet. It gets the level of the cause, and loses its remedy
	outranks             // an effect with any other cause
	absorbs              // the same. The cause becomes as urgent as the effect, which loses its remedy
)

// The kinds that explain why writes stand, a weakness of the chain, and missing backups.
var (
	masterFaults = append(alertKinds(func(r topology.Rule) bool { return r.AboutMaster }),
		MasterLost, PlanWaits, Promotion, NoSiteWrites, SiteUnconfirmed, AckerBehind)
	chainFaults = append(alertKinds(func(topology.Rule) bool { return true }),
		TooFewViews, MasterLost, PlanWaits, Promotion, RepairFailing, Repairing)
	backupFaults = kinds{DumpServiceMissing, StoreFailing, BackupStoreFailing}
	// fallsBehind is what a replica that is held up does to itself, and to the servers and backups that it feeds.
	fallsBehind = kinds{ReaderLagging, ReplicaBehind, FailoverSlow, RecoveryPointBehind, SnapshotLate, SnapshotFailing}
)

// causeRows are applied in this order, after the causes that a finder has named itself.
var causeRows = []causeRow{
	{kinds{LongStatement, LockWaits}, fallsBehind, (*examined).downstream, excuses},
	{kinds{LongStatement, LockWaits}, kinds{StateUnknown}, (*examined).delaysFailover, excuses},
	{kinds{RollingRestart}, kinds{NotReady, StandbyNotReady, StateUnknown}, (*examined).restartsAServer, excuses},
	{kinds{RollingRestart}, append(kinds{BinlogNotShipped}, fallsBehind...), (*examined).downstream, excuses},
	{kinds{RollingRestart}, kinds{UnknownAcker}, (*examined).atServerTakenOut, excuses}, // by a probe from before it was disarmed
	{kinds{DiskLow}, kinds{WatcherDiskLow}, sameServer, outranks},                       // a watcher has the name of its host's server
	{kinds{DiskFull, DiskLow}, fallsBehind, (*examined).downstream, outranks},
	{kinds{DiskFull, DiskLow}, append(kindsWith(BadLag), Repairing, RepairFailing, LongStatement, ReceiverStuck, ServerMissing, LinkSilent,
		WatcherCannotStore), (*examined).atFullDisk, outranks},
	{kinds{DiskFull}, kinds{DiskLow, CommitsStalled, WritesStalled, CommitsHanging, CommitsThrottled, WritesStopped, Unprotected, NotReady,
		StateUnknown, PlanWaits, RepairFailing}, nil, outranks},
	{kinds{HostSilent}, kinds{ServerMissing, WebServerGone, WatcherSilent, DumpServiceMissing}, (*examined).sameHost, absorbs},
	{append(kinds{LockWaits, CommitsSlow, CommitsThrottled, WritesStopped, DiskFull}, masterFaults...), kinds{ApplicationFails},
		func(e *examined, cause, _ Problem) bool { return e.explainsSymptoms(cause) }, absorbs},
	{kinds{CommitsThrottled}, kinds{ApplicationFails, WritesStopped},
		func(e *examined, _, effect Problem) bool { return e.isThrottled(effect.Kind) }, absorbs},
	{kinds{ReplicaBroken, ReplicaStopped}, kinds{Unprotected}, (*examined).atAcker, absorbs},

	{causes: kinds{AccountRefused, RepairFailing}, effects: kinds{PlanWaits}},
	{causes: kinds{AccountRefused}, effects: kinds{RepairFailing}},
	{causes: kinds{RepairFailing, PlanWaits, ProtectionEnded}, effects: kinds{Repairing}},
	{causes: kinds{WritesStalled}, effects: kinds{CommitsStalled, CommitsHanging}},
	{causes: masterFaults, effects: kinds{WritesStopped, ConnectionBlocked}},
	{causes: append(kinds{WritesStopped, DiskFull}, masterFaults...), effects: kinds{LockWaits, CommitsSlow}},
	{causes: append(kinds{ProtectionEnded, Observed, WritesStopped, Repairing, UnknownAcker, DurabilityWeak}, masterFaults...),
		effects: kinds{Unprotected}},
	{causes: append(kindsWith(OfQuorum), chainFaults...), effects: kinds{NotReady}},
	{causes: append(kinds{NoMajority, WritesStopped, ConnectionBlocked, ApplicationFails}, chainFaults...), effects: kinds{StateUnknown}},
	{causes: kinds{ProtectionEnded}, effects: kinds{Observed}},
	{causes: kinds{WatcherCannotStore}, effects: kinds{WatcherDiskLow}},
	{causes: kinds{StoreFailing}, effects: kinds{BackupStoreFailing}},
	{causes: backupFaults, effects: kinds{SnapshotFailing, BinlogNotShipped}},
	{causes: append(kinds{SnapshotFailing}, backupFaults...), effects: kinds{SnapshotMissing, SnapshotLate}},
	{causes: slices.Concat(kinds{SnapshotFailing, SnapshotMissing, SnapshotLate, BinlogNotShipped}, backupFaults, kindsWith(OfFeed)),
		effects: kinds{RecoveryPointBehind}},
	{causes: kinds{IdentityLost}, effects: kinds{RecoveryPointBehind, DrillFailed, DrillLate}},
	{causes: kinds{DumpServiceMissing, DrillFailed}, effects: kinds{DrillLate}},
	{causes: kindsWith(OfFeed), effects: kinds{ReaderLagging}},
	{causes: kinds{FeedBroken}, effects: kinds{FeedBehind}},
	{causes: append(kinds{FeedBehind, Observed, Paused, NotReady}, chainFaults...), effects: kinds{StandbyNotReady}},
	{causes: kinds{PeerWritable, SiteUnconfirmed}, effects: kinds{PeerNotReady}},
}

func kindsWith(traits Trait) (found kinds) {
	for _, row := range ProblemKinds {
		if row.Traits&traits != 0 {
			found = append(found, row.Kind)
		}
	}
	return found
}

func alertKinds(fits func(topology.Rule) bool) (found kinds) {
	for _, rule := range topology.Rules {
		if rule.Action == topology.Alert && fits(rule) {
			found = append(found, ProblemKind(rule.Name))
		}
	}
	return found
}

// explain links each problem to its cause. e is nil for the list of the installation, to which no row with a scope applies.
func (all Problems) explain(e *examined) {
	for i, p := range all {
		if named := all.Of(p.Cause); len(named.Open()) == 0 { // nobody is told of the cause that its finder has named
			all[i].Cause = ""
			if len(named) > 0 {
				all[i].shareAcknowledgement(named[0])
			}
		}
	}
	for _, row := range causeRows {
		for i := range all {
			if slices.Contains(row.effects, all[i].Kind) {
				row.explain(e, all, &all[i])
			}
		}
	}
}

// explain gives the effect the first cause that fits. All that fit absorb it, for one of them may cover the others.
func (row causeRow) explain(e *examined, all Problems, effect *Problem) {
	free := effect.Cause == "" || row.bond >= outranks
	for i := range all {
		cause := &all[i]
		switch {
		case !slices.Contains(row.causes, cause.Kind), row.scope != nil && !row.scope(e, *cause, *effect):
			continue
		case row.bond == covers && (cause.Acknowledged != nil || effect.Level.worseThan(cause.Level)):
			continue
		case cause.Acknowledged != nil:
			effect.shareAcknowledgement(*cause)
			continue
		case row.bond == absorbs && effect.Acknowledged == nil:
			cause.absorb(*effect)
		}
		if !free {
			continue
		}
		free, effect.Cause = false, cause.Kind
		if row.bond == excuses || row.bond == absorbs {
			effect.Remedy = Task{}
		}
		if row.bond == excuses || row.bond == absorbs && effect.Felt {
			effect.Level = cause.Level
		}
	}
}

// absorb makes a cause as urgent as the effect in whose place it is told.
func (p *Problem) absorb(effect Problem) {
	if effect.Level == NeedsYou && p.Cause == "" && p.Level != InProgress {
		p.Level = NeedsYou
	}
	switch {
	case effect.Felt:
		p.Felt, p.Since = true, earlier(p.Since, effect.Since)
	case effect.Critical() && !p.Critical():
		p.Grave, p.Text = true, p.Text+" "+effect.Text
	}
}

// shareAcknowledgement silences an effect that whoever knows of its cause expects: backups fall behind, and a silent host runs nothing.
func (p *Problem) shareAcknowledgement(cause Problem) {
	if p.Acknowledged == nil && (p.Kind.Row().Topic == TopicCopies || cause.Kind == HostSilent) {
		p.Acknowledged = cause.Acknowledged
	}
}

func sameServer(_ *examined, cause, effect Problem) bool { return cause.Subject == effect.Subject }

func (e *examined) sameHost(cause, effect Problem) bool {
	server, _ := e.Seen.Chain.Server(cause.Subject)
	return e.runsAt(effect, server)
}

// holdsUp reports whether the cause keeps this server from working. A disk does so only when it is full.
func (e *examined) holdsUp(cause Problem, server string) bool {
	full := slices.ContainsFunc(e.LowDisks, func(d LowDisk) bool { return d.Full && d.Name == server })
	if cause.Kind == DiskFull { // it stands for all full disks
		return full
	}
	return cause.Subject == server && (cause.Kind != DiskLow || full)
}

// atFullDisk leaves out a missing server that may hold the only copy of writes.
func (e *examined) atFullDisk(cause, effect Problem) bool {
	return e.holdsUp(cause, effect.Subject) && (effect.Kind != ServerMissing || effect.Grade == 0)
}

// downstream reports whether the effect is at a replica that the cause holds up, or at a server or in backups that it feeds.
func (e *examined) downstream(cause, effect Problem) bool {
	name := effect.Subject
	if report := e.Backups.live(); report != nil && effect.Kind.Is(needsDumpSlave) {
		name = report.Server
	}
	for range e.Seen.Chain.Servers {
		server, known := e.Seen.Chain.Server(name)
		if !known || server.Seat == topology.Master {
			break
		}
		if e.holdsUp(cause, name) {
			return true
		}
		name = e.Seen.SourceFor(name).Name
	}
	return false
}

// delaysFailover reports whether a failover would wait for the cause's applier, and nobody knows for how long.
func (e *examined) delaysFailover(cause, _ Problem) bool {
	return e.writesWork.Answer == topology.Yes && e.failoverWaitsFor(cause.Subject)
}

func (e *examined) atAcker(cause, effect Problem) bool {
	return effect.Cause == "" && cause.Pages() && e.Seen.Chain.IsAcker(cause.Subject)
}

// restartsAServer reports whether the rolling restart has a server out of rotation, or waits until one has caught up. Missing watchers
// are not its doing.
func (e *examined) restartsAServer(cause, _ Problem) bool {
	return cause.Subject != "" && e.writesWork.Answer != topology.No && len(e.Shared.With(OfQuorum)) == 0
}

func (e *examined) atServerTakenOut(_, effect Problem) bool {
	return effect.Subject == e.Product.Rolling.Out
}
