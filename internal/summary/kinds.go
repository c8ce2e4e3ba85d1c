package summary

import (
	"cmp"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// ProblemKind names a row of ProblemKinds. The values are a wire format and metric labels: append, never rename.
type ProblemKind string

// The kinds that are not the name of a rule.
const (
	NoMajority          ProblemKind = "no-majority"
	TooFewViews         ProblemKind = "too-few-views"
	MasterLost          ProblemKind = "master-lost"
	PlanWaits           ProblemKind = "plan-waits"
	Promotion           ProblemKind = "promotion"
	RepairFailing       ProblemKind = "repair-failing"
	Repairing           ProblemKind = "repair"
	WritesStopped       ProblemKind = "writes-stopped"
	OutsideChannel      ProblemKind = "outside-channel"
	AccountsLockedOut   ProblemKind = "accounts-locked-out"
	WatcherSilent       ProblemKind = "watcher-silent"
	WatcherCannotStore  ProblemKind = "watcher-cannot-store"
	TooFewWatchers      ProblemKind = "too-few-watchers"
	DiskLow             ProblemKind = "disk-low"
	CertificateEnds     ProblemKind = "certificate-ends"
	ServerUnverified    ProblemKind = "server-unverified"
	WebTokenEnds        ProblemKind = "web-token-ends"
	NotReady            ProblemKind = "not-ready"
	StoreFailing        ProblemKind = "store-failing"
	DumpServiceMissing  ProblemKind = "dump-service-missing"
	BackupStoreFailing  ProblemKind = "backup-store-failing"
	SnapshotFailing     ProblemKind = "snapshot-failing"
	SnapshotMissing     ProblemKind = "snapshot-missing"
	SnapshotLate        ProblemKind = "snapshot-late"
	BinlogNotShipped    ProblemKind = "binlog-not-shipped"
	RecoveryPointBehind ProblemKind = "recovery-point-behind"
	DrillFailed         ProblemKind = "drill-failed"
	Observed            ProblemKind = "observed"
	Paused              ProblemKind = "paused"
	BrakeHolds          ProblemKind = "brake-holds"
	Unprotected         ProblemKind = "unprotected"
	ReaderLagging       ProblemKind = "reader-lagging"
	ServersDiffer       ProblemKind = "servers-differ"
	WatcherDiskLow      ProblemKind = "watcher-disk-low"
	WatchersDiffer      ProblemKind = "watchers-differ"
	WebServersBehind    ProblemKind = "web-servers-behind"
	DrillLate           ProblemKind = "drill-late"
	HoldDown            ProblemKind = "hold-down"
	StateUnknown        ProblemKind = "state-unknown"
	Loss                ProblemKind = "loss"
	RecentLogsPurged    ProblemKind = "recent-logs-purged"
	HostCopied          ProblemKind = "host-copied"
	ProtectionEnded     ProblemKind = "protection-ended"
	FeedBehind          ProblemKind = "feed-behind"
	StandbyNotReady     ProblemKind = "standby-not-ready"
	PeerNotReady        ProblemKind = "peer-not-ready"
	StartUnfit          ProblemKind = "start-unfit"
	DiskFull            ProblemKind = "disk-full"
	LockWaits           ProblemKind = "lock-waits"
	LongStatement       ProblemKind = "long-statement"
	CommitsSlow         ProblemKind = "commits-slow"
	ApplicationFails    ProblemKind = "application-fails"
	WritesRefused       ProblemKind = "writes-refused"
	WebServerGone       ProblemKind = "web-server-gone"
	ConnectionBlocked   ProblemKind = "connection-blocked"
	SetUpIncomplete     ProblemKind = "setup-incomplete"
	NotCompared         ProblemKind = "not-compared"
	HostSilent          ProblemKind = "host-silent"
	IdentityNotKept     ProblemKind = "identity-not-kept"
	IdentityLost        ProblemKind = "identity-lost"
	BackupsInClear      ProblemKind = "backups-in-clear"
	RollingRestart      ProblemKind = "rolling-restart"
	KeyEnding           ProblemKind = "key-ending"
)

// Each rule whose verdict is an alert is a kind under its own name, unless it blocks a failover: that is MasterLost.
const (
	MasterDisputed       = ProblemKind(topology.RuleMasterDisputed)
	MasterSeenByReplicas = ProblemKind(topology.RuleMasterSeenByReplicas)
	MasterClosedToProbes = ProblemKind(topology.RuleMasterClosedToProbes)
	MasterUnfit          = ProblemKind(topology.RuleMasterUnfit)
	SiteUnconfirmed      = ProblemKind(topology.RuleSiteUnconfirmed)
	MasterClosedByHand   = ProblemKind(topology.RuleMasterClosedByHand)
	SiteFenced           = ProblemKind(topology.RuleSiteFenced)
	NoSiteWrites         = ProblemKind(topology.RuleNoSiteWrites)
	AckerBehind          = ProblemKind(topology.RuleAckerBehind)
	CommitsStalled       = ProblemKind(topology.RuleCommitsStalled)
	CommitsHanging       = ProblemKind(topology.RuleCommitsHanging)
	WritesStalled        = ProblemKind(topology.RuleWritesStalled)
	PeerWritten          = ProblemKind(topology.RulePeerWritten)
	PeerWritable         = ProblemKind(topology.RulePeerWritable)
	UnknownAcker         = ProblemKind(topology.RuleUnknownAcker)
	MasterUnlogged       = ProblemKind(topology.RuleMasterUnlogged)
	CommitsThrottled     = ProblemKind(topology.RuleCommitsThrottled)
	SiteExercise         = ProblemKind(topology.RuleSiteExercise)
	AccountRefused       = ProblemKind(topology.RuleAccountRefused)
	ReceiverStuck        = ProblemKind(topology.RuleReceiverStuck)
	DurabilityWeak       = ProblemKind(topology.RuleDurabilityWeak)
	FeedBroken           = ProblemKind(topology.RuleFeedBroken)
	ReplicaStopped       = ProblemKind(topology.RuleReplicaStopped)
	ReplicaBroken        = ProblemKind(topology.RuleReplicaBroken)
	ServerUnfit          = ProblemKind(topology.RuleServerUnfit)
	ServerMissing        = ProblemKind(topology.RuleServerMissing)
	ServerQuarantined    = ProblemKind(topology.RuleServerQuarantined)
	LinkSilent           = ProblemKind(topology.RuleLinkSilent)
	ReplicaBehind        = ProblemKind(topology.RuleReplicaBehind)
	FailoverSlow         = ProblemKind(topology.RuleFailoverSlow)
	MasterDiffers        = ProblemKind(topology.RuleMasterDiffers)
)

// ProblemKinds has a row for each kind of problem. Among problems of one level, the earlier row comes first.
var ProblemKinds = []KindRow{
	{Kind: NoMajority, ofInstallation: Installation.noMajority, Topic: TopicNone, Critical: true, Traits: failsDoctor | hidesOthers,
		When: "No watcher leads, so no failover is possible.",
		Do:   "Start the watchers: `systemctl start failoverd-watcher`. Writes go on meanwhile.",
		Page: "watchers.md#two-of-three-are-lost-for-good"},
	{Kind: TooFewViews, ofProduct: (*examined).tooFewViews, TellAfter: time.Minute, Critical: true, Traits: MasterAway | failsDoctor,
		Key:  "watchers/KIND",
		When: "No majority of the watchers sees the chain.",
		Do:   "Find the missing watcher with `failoverd watchers`, and check the ports 7480 and 7481.", Page: "watchers.md"},
	{Kind: ServerUnverified, ofInstallation: Installation.unverifiedServers, TellAfter: 5 * time.Minute,
		When: "A server presents another key than its pinned one, or no TLS.",
		Do:   "If you have changed it: `failoverd tls unverify PRODUCT SERVER --reason TEXT`.",
		Page: "mysql-tls.md#when-a-certificate-changes"},
	{Kind: MasterLost, ofProduct: (*examined).masterLost, Topic: TopicNone, TellAfter: 15 * time.Second, Critical: true,
		Traits: MasterAway | failsDoctor,
		When:   "A failover is due.", Do: "If it lasts, start a server that `failoverd explain PRODUCT` names.",
		Page: "operations.md#why-is-there-no-failover"},
	{Kind: DiskFull, ofProduct: (*examined).fullDisks, TellAfter: 10 * time.Second, Critical: true,
		When: "A disk of the master or of an acker is full.", Do: "Run `failoverd purge-logs PRODUCT`. Delete no log by hand.",
		Page: "full-disk.md"},
	{Kind: PlanWaits, ofProduct: (*examined).planWaits, TellAfter: time.Minute, Critical: true, Key: "PRODUCT/attention/SUBJECT",
		When: "A step of a plan cannot finish.",
		Do:   "Bring back the server that `failoverd explain PRODUCT` names. The step is tried again.",
		Page: "operations.md#why-is-there-no-failover"},
	{Kind: Promotion, ofProduct: (*examined).promotion, Topic: TopicNone, Traits: MasterAway,
		When: "A failover or switchover is under way.", Do: "Wait. `failoverd history PRODUCT` then shows its steps."},
	{Kind: RepairFailing, ofProduct: (*examined).repairFailing, TellAfter: time.Minute, Traits: ExplainsLag | failsDoctor,
		When: "A repair keeps failing.", Do: "Remove the cause that `failoverd doctor PRODUCT` names. The repair is tried again."},
	{Kind: ProtectionEnded, ofProduct: (*examined).protectionEnded, Critical: true,
		When: "Failover and semi-sync are off, as after `leave`.",
		Do:   "If nobody meant to leave, enroll that host again, and run `failoverd mode PRODUCT auto`.", Page: "hosts.md#leave-failoverd"},
	{Kind: RollingRestart, ofProduct: (*examined).rollingRestart, Topic: TopicNone,
		When: "A rolling restart is under way.", Do: "Wait. `failoverd status PRODUCT` shows how far it is.",
		Page: "maintenance.md#restart-every-server"},
	{Kind: Repairing, ofProduct: (*examined).repair, TellAfter: 5 * time.Minute, Traits: ExplainsLag | hidesOthers,
		When: "A repair is due or under way.", Do: "Wait. `failoverd explain PRODUCT` shows how far it is."},
	{Kind: MasterDisputed, TellAfter: time.Minute, Critical: true},
	{Kind: MasterSeenByReplicas, TellAfter: time.Minute, Critical: true},
	{Kind: MasterClosedToProbes, TellAfter: time.Minute, Critical: true},
	{Kind: MasterUnfit, TellAfter: time.Minute, Critical: true},
	{Kind: SiteUnconfirmed, TellAfter: time.Minute, Critical: true, Traits: OfSites},
	{Kind: MasterClosedByHand, TellAfter: time.Minute, Critical: true},
	{Kind: SiteFenced, TellAfter: time.Minute, Critical: true, Traits: OfFeed | failsDoctor,
		Page: "site-loss.md#when-the-writing-site-is-lost"},
	{Kind: NoSiteWrites, TellAfter: time.Minute, Critical: true, Traits: OfSites | failsDoctor},
	{Kind: AckerBehind, TellAfter: time.Minute, Critical: true, Traits: HoldsReplica, Word: "lags"},
	{Kind: CommitsStalled, TellAfter: time.Minute, Critical: true},
	{Kind: CommitsHanging, TellAfter: time.Minute, Critical: true, Page: "full-disk.md"},
	{Kind: WritesStalled, Critical: true, Page: "overload.md"},
	{Kind: PeerWritten, TellAfter: time.Minute, Critical: true, Traits: OfSites | failsDoctor, Page: "migrate.md#cut-over"},
	{Kind: PeerWritable, TellAfter: time.Minute, Critical: true, Traits: OfSites | failsDoctor},
	{Kind: UnknownAcker, TellAfter: time.Minute, Critical: true},
	{Kind: MasterUnlogged, TellAfter: time.Minute, Critical: true, Traits: ExplainsLag,
		Page: "verify.md#a-dump-that-was-loaded-past-the-binary-log"},
	{Kind: CommitsThrottled, ofProduct: (*examined).throttledCommits, TellAfter: time.Minute, Critical: true, Traits: ExplainsLag,
		Page: "busy-master.md#flow-control"},
	{Kind: WritesStopped, ofProduct: (*examined).writesStopped, TellAfter: time.Minute, Critical: true, Traits: OfWrites | failsDoctor,
		Word: "writes are held up", Red: true,
		When: "The master takes no writes, or no clients.",
		Do: "`failoverd status PRODUCT` names the cause. If sessions pile up, find the one in the way with `failoverd sessions " +
			"PRODUCT`, and end it with `failoverd kill`.", Page: "overload.md"},
	{Kind: LockWaits, ofProduct: (*examined).lockWaits, TellAfter: time.Minute, Word: "waits for a lock", Red: true,
		When: "Five sessions, or an applier, wait for a transaction of 10 s. One is enough if the application has become slow, or if " +
			"the holder is idle for 30 s.",
		Do: "Find the holder with `failoverd sessions PRODUCT`, and end it with `failoverd kill`.", Page: "overload.md"},
	{Kind: LongStatement, ofProduct: (*examined).longStatements, TellAfter: 5 * time.Minute,
		When: "An applier is at one statement or transaction for 10 s. DDL is told only after an hour, and three times the master's " +
			"time.", Do: "Let it finish, or it starts over. `failoverd sessions PRODUCT` shows it.", Page: "large-jobs.md#run-a-large-alter"},
	{Kind: CommitsSlow, ofProduct: (*examined).slowCommits, TellAfter: 2 * time.Minute, Word: "commits are slow",
		When: "For 20 s, a sync or an acknowledgement takes 100 ms and five times its best, or 500 ms. Or whole commits take 100 ms and " +
			"five times their usual time, and the application makes less than half as many.",
		Do: "Check the disk or link that is named. To leave a slow disk: `failoverd switchover PRODUCT`.", Page: "overload.md"},
	{Kind: ApplicationFails, ofProduct: (*examined).applicationFails, TellAfter: FeltAfter, Critical: true, Traits: OfWrites | failsDoctor,
		Word: "clients fail or wait",
		When: "For 15 s, most of the application's connections, logins or statements fail or wait.",
		Do:   "`failoverd status PRODUCT` has the symptom, and says whether a switchover would help.",
		Page: "application.md#the-application-fails"},
	{Kind: WritesRefused, ofProduct: (*examined).refusedWrites, TellAfter: time.Minute,
		When: "For 15 s, clients write to the former master, or to another replica in place of the master.",
		Do:   "Point the account that `failoverd status PRODUCT` names at the proxy, and restart its application.",
		Page: "application.md#clients-that-stay-at-the-former-master"},
	{Kind: WebServerGone, ofProduct: (*examined).goneWebServers, TellAfter: 5 * time.Minute,
		When: "An enrolled web server had clients, and its follower is stopped for 10 s, or silent for 15 s.",
		Do:   "At that host, run `systemctl start failoverd-follow`. If it is gone for good: `failoverd host remove NAME`.",
		Page: "application.md#a-web-server-has-gone"},
	{Kind: OutsideChannel, ofProduct: (*examined).outsideChannels, TellAfter: 5 * time.Minute,
		When: "A replication channel from an outside source stayed at the old master.",
		Do:   "At the new master, run the SQL that `failoverd status PRODUCT` prints.",
		Page: "failover.md#appliers-channels-and-large-commits"},
	{Kind: HostSilent, ofProduct: (*examined).silentHosts, TellAfter: time.Minute,
		When: "A replica's host gives no answer at all, and the watcher or the guard there is silent too.",
		Do:   "Power the host on, or repair its network. If it is lost, `failoverd status PRODUCT` says how to replace it.",
		Page: "hosts.md#replace-a-host"},
	{Kind: SiteExercise, TellAfter: time.Minute, Traits: OfFeed, Page: "site-loss.md"},
	{Kind: AccountRefused, TellAfter: time.Minute, Traits: ExplainsLag},
	{Kind: ReceiverStuck, TellAfter: time.Minute, Traits: ExplainsLag | failsDoctor, Page: "full-disk.md"},
	{Kind: DurabilityWeak, TellAfter: time.Minute},
	{Kind: FeedBroken, TellAfter: time.Minute, Traits: OfFeed | failsDoctor},
	{Kind: ReplicaStopped, TellAfter: time.Minute, Traits: HoldsReplica | failsDoctor, Word: "lags"},
	{Kind: ReplicaBroken, TellAfter: time.Minute, Traits: HoldsReplica | failsDoctor, Word: "lags",
		Page: "rebuild.md"},
	{Kind: ServerUnfit, TellAfter: time.Minute, Traits: ExplainsLag, Page: "requirements.md"},
	{Kind: ServerMissing, TellAfter: time.Minute, Traits: ExplainsLag, Page: "hosts.md#replace-a-host"},
	{Kind: ServerQuarantined, Topic: TopicQuarantine, TellAfter: time.Minute, Key: "PRODUCT/quarantine/SUBJECT",
		Page: "rebuild.md"},
	{Kind: LinkSilent, TellAfter: time.Minute, Traits: ExplainsLag},
	{Kind: ReplicaBehind, TellAfter: time.Minute, Traits: Lag, Word: "lags", Page: "large-jobs.md"},
	{Kind: FailoverSlow, TellAfter: time.Minute, Traits: HoldsReplica, Word: "lags", Page: "busy-master.md#how-long-a-failover-would-take"},
	{Kind: MasterDiffers, TellAfter: time.Minute, Page: "verify.md"},
	{Kind: AccountsLockedOut, ofProduct: (*examined).accountsLockedOut, TellAfter: 5 * time.Minute,
		When: "The master lacks the plugin of some accounts.",
		Do:   "Switch the plugin on, or give the accounts another. `failoverd doctor PRODUCT` names them.", Page: "upgrade-mysql.md"},
	{Kind: WatcherSilent, ofInstallation: Installation.silentWatchers, Topic: TopicWatcher, TellAfter: 90 * time.Second, Traits: OfQuorum,
		Key:  "watchers/SUBJECT",
		When: "A watcher has not answered for 3 s.", Do: "At its host, run `systemctl status failoverd-watcher`. Replace a lost one.",
		Page: "hosts.md#replace-a-host"},
	{Kind: WatcherCannotStore, ofInstallation: Installation.watchersThatCannotStore, Topic: TopicWatcher, TellAfter: time.Minute,
		Traits: OfQuorum,
		When:   "A watcher cannot write its journal.", Do: "Free space on the disk of its data. `failoverd watchers` shows the error.",
		Page: "full-disk.md"},
	{Kind: TooFewWatchers, ofInstallation: Installation.tooFewWatchers, TellAfter: 5 * time.Minute, Traits: OfQuorum,
		When: "There are fewer than three watchers.", Do: "Enroll another host with a token of `failoverd token create --role watcher`.",
		Page: "enroll.md"},
	{Kind: ConnectionBlocked, ofProduct: (*examined).blockedConnections, TellAfter: 2 * time.Minute,
		When: "A watcher gets no new connection to a server or to another watcher that runs.",
		Do:   "Open the port that `failoverd status PRODUCT` names, between those two hosts.",
		Page: "application.md#a-firewall-would-stop-the-failover"},
	{Kind: NotReady, ofProduct: (*examined).notReady, TellAfter: 5 * time.Minute, Traits: meantInExercise,
		When: "Writes would not return after the loss of a host.", Do: "Remove the obstacle that `failoverd explain PRODUCT` names.",
		Page: "operations.md#why-is-there-no-failover"},
	{Kind: DiskLow, ofProduct: (*examined).lowDisks, TellAfter: time.Minute, Word: "low on disk", Key: "PRODUCT/disk/SUBJECT",
		When: "A server has less than a tenth free.", Do: "Run `failoverd purge-logs PRODUCT`, or enlarge the disk.", Page: "full-disk.md"},
	{Kind: KeyEnding, ofProduct: (*examined).endingKeys, TellAfter: time.Minute,
		When: "In the newest snapshot, an AUTO_INCREMENT column has used 80% of its type, or will end within a month.",
		Do:   "Widen the column with the `ALTER TABLE` that `failoverd status PRODUCT` prints.",
		Page: "large-jobs.md#widen-a-key-before-it-ends"},
	{Kind: StartUnfit, ofProduct: (*examined).unfitStarts, TellAfter: 2 * time.Minute,
		When: "A server's next start would lack a setting that the chain needs.",
		Do:   "Do not restart MySQL there. Put back the settings that `failoverd status PRODUCT` names.",
		Page: "packages.md#when-a-tool-writes-mycnf"},
	{Kind: SetUpIncomplete, ofProduct: (*examined).incompleteSetUps, TellAfter: 5 * time.Minute,
		When: "In mode auto, a server fails a check of `doctor` that would spoil a failover or a clean stop.",
		Do:   "Do what `failoverd doctor PRODUCT` prints for that server.", Page: "requirements.md"},
	{Kind: StoreFailing, ofInstallation: Installation.failingStores, TellAfter: 2 * time.Minute,
		When: "The published config cannot be written to an object store, or has been out of date there for a minute.",
		Do:   "At a watcher, run `failoverd store check --config /etc/failoverd/watcher.yaml`.", Page: "object-stores.md#when-the-store-fails"},
	{Kind: IdentityLost, ofProduct: (*examined).identityLost, Topic: TopicCopies, TellAfter: 30 * time.Second, Critical: true,
		When: "The backups are encrypted, no host has their identity, and nobody has shown a copy.",
		Do: "Show your copy: `failoverd backup identity PRODUCT COPY`. Without one, begin anew at the dump server: " +
			"`failoverd backup run --new-key`.", Page: "protect-backups.md#when-the-identity-is-lost"},
	{Kind: DumpServiceMissing, ofProduct: (*examined).dumpServiceMissing, Topic: TopicCopies, TellAfter: 2 * time.Minute,
		Traits: needsDumpSlave, Key: "PRODUCT/copies/service",
		When: "The dump service is silent for 10 s. A product that never had a dump slave or service needs none.",
		Do:   "At the dump server, run `systemctl status failoverd-dump`, and start it.", Page: "backup.md#set-it-up"},
	{Kind: BackupStoreFailing, ofProduct: (*examined).failingBackupStores, Topic: TopicCopies, TellAfter: 2 * time.Minute,
		When: "A store of backups fails, or is five snapshots behind.",
		Do:   "At the dump server, run `failoverd store check --config /etc/failoverd/dump.yaml`.",
		Page: "object-stores.md#when-the-store-fails"},
	{Kind: SnapshotFailing, ofProduct: (*examined).snapshotFailing, Topic: TopicCopies, TellAfter: 5 * time.Minute, Traits: needsDumpSlave,
		Key:  "PRODUCT/copies/snapshot",
		When: "The latest snapshot failed.",
		Do:   "Run `failoverd backup run --check` at the dump server, then `failoverd backup now PRODUCT`.", Page: "backup.md#set-it-up"},
	{Kind: SnapshotMissing, ofProduct: (*examined).snapshotMissing, Topic: TopicCopies, TellAfter: 5 * time.Minute,
		Key:  "PRODUCT/copies/snapshot",
		When: "There is no snapshot, the newest has diverged, or the dump slave is doubted or differs from the master.",
		Do:   "Run `failoverd backup now PRODUCT`. If the dump slave may differ, first run `failoverd verify PRODUCT`.",
		Page: "backup.md#set-it-up"},
	{Kind: SnapshotLate, ofProduct: (*examined).snapshotLate, Topic: TopicCopies, TellAfter: 2 * time.Minute,
		Traits: meantInExercise | needsDumpSlave, Key: "PRODUCT/copies/snapshot",
		When: "The newest snapshot is older than two intervals and a minute.",
		Do:   "Run `failoverd backup now PRODUCT`, which says why if it cannot.", Page: "backup.md#set-it-up"},
	{Kind: BinlogNotShipped, ofProduct: (*examined).binlogNotShipped, Topic: TopicCopies, TellAfter: 2 * time.Minute,
		Traits: meantInExercise | needsDumpSlave, Key: "PRODUCT/copies/binlog/SUBJECT",
		When: "The binary log does not reach a store.",
		Do:   "Run `failoverd backup run --check` at the dump server. `failoverd backup now PRODUCT` ends a gap.",
		Page: "object-stores.md#when-the-store-fails"},
	{Kind: RecoveryPointBehind, ofProduct: (*examined).recoveryPointBehind, Topic: TopicCopies, TellAfter: 5 * time.Minute,
		Traits: meantInExercise | needsDumpSlave, Key: "PRODUCT/copies/recovery-point",
		When: "The newest restorable moment is older than two shipping intervals and a minute. It is critical once the backups have " +
			"stood still for an hour.",
		Do:   "Look at the dump slave's lag in `failoverd topology PRODUCT`, or run `failoverd backup now PRODUCT`.",
		Page: "backup.md#recovery-point-objective-rpo"},
	{Kind: DrillFailed, ofProduct: (*examined).drillFailed, Topic: TopicCopies, TellAfter: 2 * time.Minute, Key: "PRODUCT/copies/drill",
		When: "The latest drill failed.",
		Do:   "`failoverd status PRODUCT` says why. At the dump server, repeat it: `failoverd backup drill PRODUCT`.",
		Page: "backup.md#check-that-backups-are-good"},
	{Kind: CertificateEnds, ofInstallation: Installation.endingCertificates, TellAfter: time.Minute, Traits: failsDoctor,
		When: "A certificate is in the last quarter of its life, and ends within 30 days (the CA: a year).",
		Do:   "At an enrolled host, run `failoverd tls refresh`. Renew others with `failoverd tls renew`.",
		Page: "access.md#renew-certificates"},
	{Kind: WebTokenEnds, ofInstallation: Installation.endingWebTokens, TellAfter: time.Minute,
		When: "A token is past half its life and ends within a month, or its CA or watchers were replaced.",
		Do:   "Give the web servers a new one: `failoverd token create --role web --many`.",
		Page: "web-servers.md#web-servers-that-come-and-go"},
	{Kind: HostCopied, ofInstallation: Installation.copiedHosts, TellAfter: time.Minute,
		When: "Another machine calls with a host's certificate.", Do: "Power the copy off, or run `failoverd leave --copy` there.",
		Page: "hosts.md#boot-a-copy"},
	{Kind: Observed, ofProduct: (*examined).observed, TellAfter: time.Hour, Traits: noNews,
		When: "The mode is observe.", Do: "For automatic failovers, run `failoverd mode PRODUCT auto`."},
	{Kind: Paused, ofProduct: (*examined).paused, TellAfter: time.Hour, Traits: noNews,
		When: "The product is paused.", Do: "When the work is done, run `failoverd resume PRODUCT`.",
		Page: "maintenance.md#pause-and-resume"},
	{Kind: BrakeHolds, ofProduct: (*examined).brakeHolds, TellAfter: time.Hour, Key: "watchers/KIND",
		When: "The global brake would refuse a failover.",
		Do: "If a person set it: `failoverd brake watch`. If many masters are really lost: `failoverd brake off --for 10m --reason " +
			"TEXT`.", Page: "operations.md#release-the-brake"},
	{Kind: Unprotected, ofProduct: (*examined).unprotected, TellAfter: time.Minute, Critical: true,
		Key:  "PRODUCT/attention/protection-unproved",
		When: "Acknowledged writes are not proved to be on two servers.",
		Do:   "Bring a replica back, or repair the settings with `failoverd doctor PRODUCT --fix`.", Page: "requirements.md"},
	{Kind: FeedBehind, ofProduct: (*examined).feedBehind, TellAfter: 5 * time.Minute, Traits: OfFeed,
		When: "A standby is more than 30 s behind its peer.",
		Do:   "Check the link, and look for a long statement with `failoverd sessions PRODUCT` at both sites.", Page: "second-site.md"},
	{Kind: StandbyNotReady, ofProduct: (*examined).standbyNotReady, TellAfter: 5 * time.Minute, Traits: OfSites,
		When: "This standby could not take over in a planned switch.", Do: "Remove the obstacle that `failoverd status PRODUCT` names here.",
		Page: "second-site.md#switch-sites"},
	{Kind: PeerNotReady, ofProduct: (*examined).peerNotReady, TellAfter: 5 * time.Minute, Traits: OfSites,
		When: "The peer of the writing site is silent, or could not take over.",
		Do:   "Run `failoverd status PRODUCT` at the peer. If it is gone for good: `failoverd peer remove PRODUCT`.", Page: "second-site.md"},
	{Kind: ReaderLagging, ofProduct: (*examined).laggingReaders, TellAfter: 5 * time.Minute, Traits: Lag | meantInExercise, Word: "lags",
		When: "A replica is more than `maxReaderLag` behind.",
		Do:   "Look for a long statement with `failoverd sessions PRODUCT`, or for a slow disk.",
		Page: "web-servers.md#which-servers-are-readers"},
	{Kind: ServersDiffer, ofProduct: (*examined).serversDiffer, TellAfter: time.Hour,
		When: "A replica's settings or accounts differ from the master's.", Do: "Run the SQL that `failoverd doctor PRODUCT` prints.",
		Page: "requirements.md#servers-must-be-alike"},
	{Kind: NotCompared, ofProduct: (*examined).notCompared, Topic: TopicNone, TellAfter: time.Hour,
		When: "A replica's own data is not yet compared with the master's, or a password or some time zones are not proved to be equal.",
		Do:   "Run `failoverd verify PRODUCT`. It follows the comparison, and says what keeps a replica from it.",
		Page: "existing-replicas.md#the-first-comparison"},
	{Kind: WatchersDiffer, ofInstallation: Installation.differingWatchers, TellAfter: 5 * time.Minute,
		When: "The watchers' hooks, stores, sign-on or receivers differ.",
		Do:   "Correct that watcher.yaml, and run `systemctl restart failoverd-watcher` there.", Page: "watchers.md#keep-the-watchers-alike"},
	{Kind: WatcherDiskLow, ofInstallation: Installation.lowDisks, TellAfter: time.Minute, Key: "watchers/disk/SUBJECT",
		When: "A watcher has less than a tenth free.", Do: "Free space there. If MySQL shares the disk: `failoverd purge-logs PRODUCT`.",
		Page: "full-disk.md"},
	{Kind: WebServersBehind, ofInstallation: Installation.webServersBehind, TellAfter: 2 * time.Minute,
		When: "Web servers have run on an old config for a minute.",
		Do:   "Find them with `failoverd followers`, and read `journalctl -u failoverd-follow` there.",
		Page: "web-servers.md#which-web-servers-have-moved"},
	{Kind: DrillLate, ofProduct: (*examined).drillLate, Topic: TopicCopies, TellAfter: time.Hour,
		When: "The last drill is older than two intervals; without a schedule, 14 days.",
		Do:   "At the dump server, run `failoverd backup drill PRODUCT`, and set `drill.every` in dump.yaml.",
		Page: "backup.md#check-that-backups-are-good"},
	{Kind: IdentityNotKept, ofProduct: (*examined).identityNotKept, Topic: TopicCopies, TellAfter: time.Hour,
		When: "The backups are encrypted, and nobody has shown a copy of their identity.",
		Do:   "Copy the identity to a safe place, and show the copy: `failoverd backup identity PRODUCT COPY`.",
		Page: "protect-backups.md#keep-the-identity"},
	{Kind: BackupsInClear, ofProduct: (*examined).backupsInClear, Topic: TopicCopies, TellAfter: time.Hour,
		When: "Backups that an earlier release has begun are not encrypted, and nobody has chosen that.",
		Do:   "At the dump server, run `failoverd backup run --encrypt`, or `failoverd backup run --weaken encryption`.",
		Page: "protect-backups.md#encrypt-or-not"},
	{Kind: HoldDown, ofProduct: (*examined).holdDown, Topic: TopicNone, Traits: noNews,
		When: "The last failover was within `holdDown`.", Do: "Nothing: it ends by itself. `failoverd history PRODUCT` shows that failover."},
	{Kind: StateUnknown, ofProduct: (*examined).stateUnknown, TellAfter: 5 * time.Minute,
		When: "No recent probe shows the state.", Do: "See which watcher lacks which server: `failoverd explain PRODUCT`."},
	{Kind: Loss, ofProduct: (*examined).losses, Past: true, Traits: noNews,
		When: "Writes were lost, or a stray write was removed, within a day.",
		Do: "Keep the old master's disk until it has rejoined. Read what was saved with `failoverd errant PRODUCT`. Then: `failoverd " +
			"ack PRODUCT loss --reason TEXT`."},
	{Kind: RecentLogsPurged, ofProduct: (*examined).recentLogsPurged, Past: true,
		When: "To save a disk, the automatic purge took binary logs of the last day, since the last snapshot, or of a reader that is " +
			"away. It is shown for a day.",
		Do: "Enlarge the disk, and check your own readers of the binary log. Then: `failoverd ack PRODUCT recent-logs-purged --reason " +
			"TEXT`.", Page: "full-disk.md"},
}

// kindIndex has the position of each kind in kindRows. That is ProblemKinds, for the functions that its rows refer to.
var (
	kindIndex = map[ProblemKind]int{}
	kindRows  []KindRow
)

func init() {
	kindRows = ProblemKinds
	for i := range kindRows {
		row := &kindRows[i]
		kindIndex[row.Kind], row.Topic = i, cmp.Or(row.Topic, TopicAttention)
		if row.ofProduct == nil && !row.Shared() {
			row.ofProduct = func(e *examined) []Problem { return e.alerts(topology.RuleName(row.Kind)) }
		}
	}
}
