package topology

import (
	"fmt"
	"strings"
)

// Rules is the table that Judge goes through; the first row that fits wins and
// the last always fits. The names are the words of logs, metrics and the CLI.
var Rules = []Rule{
	{Name: RuleSiteOvertaken, Action: Yield, Severity: Critical,
		Why:  "The peer has a higher baton: somebody forced a failover there. This site is fenced, also in a pause.",
		when: withPeer(siteOvertaken)},
	{Name: RuleTooFewViews, Action: Wait,
		Why:  "Fewer than a majority of the watchers have a fresh view of the chain, so nothing is known for certain.",
		Do:   "Check that the watchers run and reach each other: `failoverd watchers`.",
		when: tooFewViews},
	{Name: RuleStandbyWritable, Action: Yield,
		Why:  "A server is writable at a site that may not write. It is fenced, also in a pause.",
		when: withPeer(standbyWritable)},
	{Name: RuleMasterMoved, Action: Record, Severity: Critical, AboutMaster: true,
		Why: "Somebody made another server the master. It is writable, it has all acknowledged writes, and all servers that answer follow it. " +
			"failoverd takes it as the master from now on.",
		when: masterMoved},
	{Name: RuleMasterDisputed, Action: Alert, Severity: Critical, AboutMaster: true,
		Why:  "Another server is writable. Somebody may have made it the master, but not all facts confirm that.",
		Do:   "Decide which server is the master. The verdict says what to do in both cases.",
		when: masterDisputed},
	{Name: RuleFenceUnfinished, Action: Fence,
		Why:  "A server is still in offline mode, because its fence was started and not finished.",
		when: fenceUnfinished},
	{Name: RuleServerRefill, Action: Restore,
		Why: "A server is empty, and for 15 seconds no server could be cloned. It leaves rotation, the dump service restores " +
			"the newest backup into it, and then it may rejoin.",
		when: serverNeedsRestore},
	{Name: RuleMasterMissingData, Action: Alert, Severity: Critical, AboutMaster: true,
		Title:          "master dead, writes are missing",
		BlocksFailover: "acknowledged writes would be lost",
		Why: "The master is dead, and no server that answers has all the writes that the master had committed. " +
			"A promotion would lose acknowledged writes.",
		Do:   "Bring back the server that the verdict names. If that is impossible, `failoverd status PRODUCT` says what to do.",
		when: ifMasterDead(func(p *Assessment) (ruleMatch, bool) { return noCompleteTarget(p) })},
	{Name: RuleMasterDeadNoTarget, Action: Wait, Severity: Critical, AboutMaster: true,
		Title:          "master dead, nobody can be promoted",
		BlocksFailover: "acknowledged writes would be lost",
		Why: "The master is dead, and one of three things blocks the failover. " +
			"The server to promote is gone, fails a requirement, or needs your consent. " +
			"Or an acker that may hold the last writes is gone or has restarted. Or no direct replica can confirm the death.",
		Do: "Bring the master or a named server back; failoverd then continues by itself. If its host is lost, " +
			"`failoverd status PRODUCT` says what to do.",
		when: ifMasterDead(noTarget)},
	{Name: RuleMasterDeadFarBehind, Action: Alert, Severity: Critical, AboutMaster: true,
		Title:          "master dead, the others are far behind",
		BlocksFailover: "more writes than maxLoss allows would be lost",
		Why: "The master is dead. It acknowledged writes alone (`durability: async`), and every server that could be promoted lacks " +
			"more of them than `maxLoss` allows.",
		Do:   "Bring the master back, or accept the loss: `failoverd status PRODUCT` names the command.",
		when: ifMasterDead(targetFarBehind)},
	{Name: RuleMasterFrozen, Action: Failover, Severity: Critical, AboutMaster: true,
		Why: "The master was silent for `killAfter` (within the hold-down: for 10 s), and its replicas lost it too. Its guard kills it, " +
			"and another server is promoted.",
		Do:   "Afterwards, find out why it froze. It rejoins by itself when it starts again.",
		when: masterFrozen},
	{Name: RuleMasterHeldDown, Action: Alert, Severity: Critical, AboutMaster: true,
		Title:          "master silent or stuck, soon after a promotion",
		BlocksFailover: "the hold-down is not over",
		Why: "The master does not answer or commits nothing, but it is not proven dead, and the last failover was a short time " +
			"ago. Moving back and forth is worse than waiting.",
		Do:   "Look at the master. `failoverd status PRODUCT` says whether another server can be promoted at once.",
		when: masterHeldDown},
	{Name: RuleMasterDead, Action: Failover, Severity: Critical, AboutMaster: true,
		Why:  "The master's host refuses connections from a majority of the watchers, and the master's direct replicas lost it too.",
		Do:   "Afterwards, find out why it died. It rejoins by itself when it starts again.",
		when: masterDead},
	{Name: RuleMasterSilent, Action: Failover, Severity: Critical, AboutMaster: true,
		Why: "A majority of the watchers had no answer for `deadAfter`, and the direct replicas (or its ackers) heard nothing for " +
			"`linkDeadAfter`. The master is frozen, lost or cut off.",
		Do:   "Afterwards, check the host and its network. The server rejoins by itself.",
		when: masterSilent},
	{Name: RuleMasterHanging, Action: Failover, Severity: Critical, AboutMaster: true,
		Why: "The write probes of a majority of the watchers were not committed for `hangAfter`, although no commit waits for an " +
			"acknowledgement, the binary log does not grow, and they do not wait behind other statements. The master's disk is full or stuck.",
		Do:   "Afterwards, check the disk of the old master.",
		when: masterHanging},
	{Name: RuleMasterLostData, Action: Failover, Severity: Critical, AboutMaster: true,
		Why: "The master answers, but it lacks transactions that it had committed, as after the loss of its disk. It is fenced, " +
			"and a server that has them is promoted.",
		Do:   "Afterwards, check the disk of the old master. Its data is replaced by a clone.",
		when: masterLostData},
	{Name: RuleSecondMaster, Action: Fence,
		Why: "A server that is not the master is writable, and nothing shows that somebody made it the master. " +
			"It may be an old master that came back.",
		Do:   "Find out who opened it, if it was not an old master.",
		when: secondMaster},
	{Name: RuleMasterSeenByReplicas, Action: Alert, Severity: Critical, AboutMaster: true,
		Why:  "A majority of the watchers cannot reach the master, but replicas can, and it still gets their acknowledgements.",
		Do:   "Check the network between the watchers and the master. No failover is needed.",
		when: masterSeenByReplicas},
	{Name: RuleMasterSuspect, Action: Wait, Severity: Critical, AboutMaster: true,
		Why: "The master does not answer some watchers, but there are too few of them, or the time is too short, " +
			"or its replicas were not asked yet.",
		when: masterSuspect},
	{Name: RuleMasterClosedToProbes, Action: Alert, Severity: Critical, AboutMaster: true,
		Why:  "The master is alive but refuses the probes: credentials, TLS, DNS or too many connections. That is never a reason to fail over.",
		Do:   "The verdict shows MySQL's error. `failoverd doctor PRODUCT` prints the SQL that repairs an account.",
		when: masterClosedToProbes},
	{Name: RuleMasterUnfit, Action: Alert, Severity: Critical, AboutMaster: true,
		Why: "The master lacks what failoverd needs, such as GTIDs or the semi-sync plugin, or no replica could acknowledge. " +
			"failoverd changes nothing.",
		Do:   "The verdict names the requirement. `failoverd doctor PRODUCT` lists all.",
		when: masterUnfit},
	{Name: RuleSiteUnconfirmed, Action: Alert, Severity: Critical,
		Why:  "The master is read-only, and the watchers do not know whether this site may write.",
		Do:   "Let the sites reach each other, or do what the verdict says.",
		when: siteUnconfirmed},
	{Name: RuleMasterClosedByHand, Action: Alert, Severity: Critical, AboutMaster: true,
		Why:  "Somebody made the master read-only while it was running. failoverd leaves it so for five minutes.",
		Do:   "To keep it read-only for longer: `failoverd pause PRODUCT --reason TEXT`.",
		when: masterClosedByHand},
	{Name: RuleMasterBehindAcker, Action: Failover, Severity: Critical, AboutMaster: true,
		Why:  "The master came back with less data than its acker has. Opening it would lose acknowledged writes, so the acker is promoted.",
		when: masterBehindAcker},
	{Name: RuleMasterBelowHighWater, Action: Alert, Severity: Critical, AboutMaster: true,
		BlocksFailover: "acknowledged writes would be lost",
		Why:            "The master came back without transactions that it once had, and no acker has them.",
		Do:             "Look for a server or a backup that has them. If there is none, `failoverd status PRODUCT` says what to do.",
		when:           masterBelowHighWater},
	{Name: RuleMasterClosed, Action: Reopen, Severity: Critical, AboutMaster: true,
		Why:  "The master answers but is read-only, because it restarted. Servers start read-only, and only failoverd opens one.",
		when: masterClosed},
	{Name: RuleBatonDue, Action: Yield,
		Why:  "The master lacks the baton that this site has given or holds. It is committed again.",
		when: withPeer(batonDue)},
	{Name: RuleBatonReceived, Action: TakeOver, Severity: Critical,
		Why:  "The peer has handed over, and the standby has all its transactions. The master is opened.",
		when: withPeer(batonReceived)},
	{Name: RuleFeedUnsafe, Action: Yield,
		Why:  "The feed is at the wrong server, or its source may send what a failover takes back. It is stopped.",
		when: withPeer(feedUnsafe)},
	{Name: RuleSurplusUnread, Action: Yield,
		Why:  "The standby has transactions that its peer lacks. If they changed its master's data, the site is fenced.",
		when: withPeer(surplusUnread)},
	{Name: RuleMasterAttached, Action: Mend, Severity: Critical, AboutMaster: true,
		Why:  "The master still replicates from its old source, which may send writes that no server acknowledged.",
		when: masterAttached},
	{Name: RuleSiteReturned, Action: Rejoin,
		Why:  "A fenced site has not diverged from its peer. It becomes the standby.",
		when: withPeer(siteReturned)},
	{Name: RuleFeedAstray, Action: Mend,
		Why:  "The standby's master has no running feed from the right host of the peer.",
		when: withPeer(feedAstray)},
	{Name: RuleLoginsBlocked, Action: Reform,
		Why: "Commits wait at the master for an acknowledgement, and no new acker can log in: they use up `max_connections`, " +
			"or one of them changes accounts. failoverd cuts off all clients, ends the wait and opens the master again.",
		when: loginsBlocked},
	{Name: RuleCloneBlocked, Action: Mend,
		Why: "The only server that could acknowledge is being cloned from the master, and the clone waits for the master's waiting commits. " +
			"failoverd cuts off all clients and keeps the master read-only until the clone is done.",
		when: cloneBlocked},
	{Name: RuleServerStray, Action: Mend,
		Why: "A replica has transactions that the master never had. failoverd reads them first: write probes, `FLUSH` and similar " +
			"statements do no harm.",
		when: serverStray},
	{Name: RuleServerErrant, Action: Quarantine,
		Why:  "A replica has rows or definitions that the master never had. It leaves rotation before a failover could promote it.",
		Do:   "Find out who wrote there. The transactions are saved before the server's data is replaced.",
		when: serverErrant},
	{Name: RuleServerLeftBehind, Action: Quarantine,
		Why: "A replica lacks transactions that its source has already deleted from its binary log, so it can never catch up; " +
			"or it was started on an empty data directory, or skipped transactions.",
		Do:   "Keep binary logs for longer (`binlog_expire_logs_seconds`) than a server may be away.",
		when: serverLeftBehind},
	{Name: RuleAckersLost, Action: Reform,
		Why:  "Too few ackers answer, or they answer and acknowledge nothing, so commits wait. Another replica takes over acknowledging.",
		Do:   "Check the server that the verdict names.",
		when: ackersLost},
	{Name: RuleServerRelaxed, Action: Protect,
		Why:  "A failover switched a server's disk syncs off to catch up faster, and was then cancelled. They are switched on again.",
		when: serverRelaxed},
	{Name: RuleMasterUnprotected, Action: Protect, Severity: Critical, AboutMaster: true,
		Why:  "The master does not wait for the acknowledgements that the policy asks for, or an acker does not send or receive what it should.",
		when: masterUnprotected},
	{Name: RuleServerReturned, Action: Rejoin,
		Why:  "A server that was out of rotation answers again, and the master has everything that this server has.",
		when: serverReturned},
	{Name: RuleReplicaAstray, Action: Mend,
		Why: "A replica follows the wrong source or none, does not receive, is a semi-sync source, " +
			"or its link has another password or less TLS than configured.",
		when: replicaAstray},
	{Name: RuleAckerSlow, Action: Reform,
		Why: "Commits wait while an acker receives a large transaction. Another replica is pointed at the master as a trial, " +
			"and stays there only if it receives twice as fast.",
		when: ackerSlow},
	{Name: RuleAckersStuck, Action: Mend,
		Why:  "Commits have waited for 30 s although ackers are connected, and nothing arrives there. failoverd reconnects them.",
		when: ackersStuck},
	{Name: RuleMasterStuck, Action: Failover, Severity: Critical, AboutMaster: true,
		Why:  "Commits have waited for a minute, and reconnecting the ackers did not help.",
		Do:   "Afterwards, read the error log of the old master.",
		when: masterStuck},
	{Name: RuleAckersAstray, Action: Reform,
		Why:  "The ackers are not those that the policy asks for. A server that has caught up is added; a dead or spare one is removed.",
		when: ackersAstray},
	{Name: RulePublishBehind, Action: Publish,
		Why:  "The published config does not show the present state of the chain.",
		when: publishBehind},
	{Name: RuleEventsAsleep, Action: Mend,
		Why:  "Scheduled events came to the master by replication and do not run there.",
		when: eventsAsleep},
	{Name: RuleGTIDsHarmless, Action: Mend,
		Why: "Replicas have transactions that changed no data and that the master lacks. The master commits empty transactions under " +
			"their GTIDs.",
		when: gtidsHarmless},
	{Name: RuleGTIDsReusable, Action: Mend,
		Why: "A rebuilt server would, as master, use the GTIDs of its old errant transactions again. " +
			"The master commits empty transactions under them.",
		when: gtidsReusable},
	{Name: RuleMaintenanceOver, Action: Rejoin,
		Why:  "The time that was given for the maintenance of a server is over.",
		when: maintenanceOver},
	{Name: RuleApplierStopped, Action: Mend,
		Why:  "A replica's applier stopped with an error. It is started again, with growing pauses, because many errors pass.",
		when: applierStopped},
	{Name: RuleCandidateLost, Action: Raise,
		Why: "The candidate is out of rotation or may not be master, or it did not answer or could not apply transactions for a minute. " +
			"A slave takes its seat, so that a server can be promoted.",
		when: candidateLost},
	{Name: RuleCandidateSameZone, Action: Raise,
		Why:  "The candidate is in the master's zone, and a slave is in another one. The loss of one zone must not take both.",
		when: candidateSameZone},
	{Name: RuleCandidateSlow, Action: Raise,
		Why:  "Flow control delays commits for the candidate, and a slave is at least three times as fast. It takes the seat.",
		Do:   "Afterwards, check the disk and the load of the old candidate.",
		when: candidateSlow},
	{Name: RuleDelayAstray, Action: Mend,
		Why:  "A replica's `SOURCE_DELAY` differs from its `delay` in the inventory. failoverd sets it.",
		when: delayAstray},
	{Name: RuleServerRebuild, Action: Rebuild,
		Why:  "A quarantined server's data is replaced by a clone of a healthy server. What only the quarantined server has is saved first.",
		when: serverRebuild},
	{Name: RuleSiteFenced, Action: Alert, Severity: Critical,
		Why:  "This site may have transactions that its peer lacks. It serves no reads and is not fed.",
		Do:   "`failoverd status PRODUCT` names the command that saves them, and makes this site the standby.",
		when: withPeer(siteFenced)},
	{Name: RuleNoSiteWrites, Action: Alert, Severity: Critical,
		Why:  "A switch of sites has begun, and no site is known to write.",
		Do:   "The verdict says what it waits for. Run `failoverd status PRODUCT` at both sites.",
		when: withPeer(noSiteWrites)},
	{Name: RuleAckerBehind, Action: Alert, Severity: Critical,
		Why:  "The only acker has many transactions still to receive. Commits wait until it has them.",
		Do:   "Wait, or look for what slows the acker or its network down.",
		when: ackerBehind},
	{Name: RuleCommitsStalled, Action: Alert, Severity: Critical, AboutMaster: true,
		Why:  "Commits wait for an acknowledgement that does not come, and no other server can take over acknowledging.",
		Do:   "Bring back one of the named servers. If its host is lost, `failoverd status PRODUCT` says what to do.",
		when: commitsStalled},
	{Name: RuleCommitsHanging, Action: Alert, Severity: Critical, AboutMaster: true,
		Why: "Commits do not finish at the master, although none waits for an acknowledgement. It writes a large transaction to its " +
			"binary log, or its disk is full or stuck.",
		Do:   "Wait for a large transaction. Otherwise check the master's disk: with `writeProbe` in the policy failoverd fails over.",
		when: commitsHanging},
	{Name: RuleWritesStalled, Action: Alert, Severity: Critical, AboutMaster: true,
		Why: "Commits have waited for 10 s, and nothing that failoverd tried has helped. This is shown over or beside any other " +
			"verdict, and pages at once.",
		Do:   "The verdict names the cause, and `failoverd status PRODUCT` what lets writes go on.",
		when: writesStalled},
	{Name: RulePeerWritable, Action: Alert, Severity: Critical,
		Why:  "This site writes, and a host of the peer is writable too.",
		Do:   "Set `read_only = ON` there.",
		when: withPeer(peerWritable)},
	{Name: RuleUnknownAcker, Action: Alert, Severity: Critical,
		Why: "A replica that is not in the inventory has semi-sync on. Writes may be acknowledged by it alone, " +
			"so no failover is automatic while it is attached to the master.",
		Do:   "Switch semi-sync off there with the statements in the verdict, or add the server to the inventory.",
		when: unknownAcker},
	{Name: RuleAccountRefused, Action: Alert,
		Why: "A server refuses new connections of the probe, control or replication account, while older ones may still work. " +
			"The next failover or restart would need it.",
		Do:   "`failoverd doctor PRODUCT` prints the SQL that repairs the account.",
		when: accountRefused},
	{Name: RuleReceiverStuck, Action: Alert,
		Why: "A replica answers, but it cannot write its relay log, its guard reports no room for that, or its status probes hang. " +
			"It cannot be stopped, so it is treated like a silent server.",
		Do:   "Make room on its disk, or repair the disk. The server continues by itself.",
		when: receiverStuck},
	{Name: RuleMasterUnlogged, Action: Alert, Severity: Critical,
		Why: "A replica lacks transactions that are in no binary log of the master, as after the load of a dump that sets `gtid_purged`. " +
			"That replica cannot be promoted, nor connect to the master again.",
		Do:   "When the load has ended, rebuild the replicas in the order of the verdict. `failoverd status PRODUCT` names the command.",
		when: masterUnlogged},
	{Name: RuleCommitsThrottled, Action: Alert, Severity: Critical,
		Why:  "Flow control has delayed commits for 20 s because the candidate is slow, and no slave can take its seat.",
		Do:   "Repair or replace SERVER. Or raise or remove `maxApplyLag` in the inventory: a failover then takes longer.",
		when: commitsThrottled},
	{Name: RuleDurabilityWeak, Action: Alert,
		Why:  "The master or an acker fails a requirement, so that an acknowledged write can be lost.",
		Do:   "`failoverd doctor PRODUCT --fix` repairs what can be repaired while the server runs.",
		when: durabilityWeak},
	{Name: RuleFeedBroken, Action: Alert,
		Why:  "The standby is not known to get the peer's writes.",
		Do:   "Repair what the verdict names. `failoverd status PRODUCT` says whether a new copy of the peer helps.",
		when: withPeer(feedBroken)},
	{Name: RuleReplicaStopped, Action: Alert,
		Why:  "Somebody stopped the applier of a replica, and no commit waits for it. failoverd leaves it so for five minutes.",
		Do:   "Start it again. For longer work, put the server into maintenance.",
		when: replicaStopped},
	{Name: RuleReplicaBroken, Action: Alert,
		Why:  "A replica's applier stopped with an error.",
		Do:   "The verdict shows MySQL's error. Repair the cause. `failoverd status PRODUCT` says whether the server can be rebuilt.",
		when: replicaBroken},
	{Name: RuleServerUnfit, Action: Alert,
		Why:  "A server fails a requirement and may not have some roles, or its data is doubted, differs or is not this chain's.",
		Do:   "The verdict names the requirement and what meets it. `failoverd verify PRODUCT` settles a doubt.",
		when: serverUnfit},
	{Name: RuleServerMissing, Action: Alert,
		Why:  "A server other than the master does not answer.",
		Do:   "Check the server. It rejoins by itself when it answers again.",
		when: serverMissing},
	{Name: RuleServerQuarantined, Action: Alert,
		Why: "A quarantined server answers and is not being rebuilt: the policy leaves that to you (`rebuild: ask`), " +
			"or no server can be cloned.",
		Do:   "Rebuild the server. `failoverd status PRODUCT` names the command when that is possible.",
		when: serverQuarantined},
	{Name: RuleLinkSilent, Action: Alert,
		Why:  "A replica has received nothing from its source for more than a minute, although the source answers.",
		Do:   "Check the network between the two servers.",
		when: linkSilent},
	{Name: RuleReplicaBehind, Action: Alert,
		Why:  "A replica is more than five minutes behind in executing what it received.",
		Do:   "Look for long transactions or a slow disk there. A promotion of this server would have to wait.",
		when: replicaBehind},
	{Name: RuleFailoverSlow, Action: Alert,
		Why: "The server to promote has so much to execute that a failover would stop writes for more than 30 s; with `maxApplyLag`, " +
			"for twice that limit and at least 10 s.",
		Do: "`failoverd doctor PRODUCT` checks the applier's settings. `maxApplyLag` in the inventory slows the master down to the " +
			"candidate's pace.",
		when: failoverSlow},
	{Name: RuleMasterDiffers, Action: Alert,
		Why: "The latest comparison found that all replicas differ from the master in the same way. They keep their roles.",
		Do: "Undo the change where it was made, or rebuild the servers that differ with the master as their donor. Then run " +
			"`failoverd verify PRODUCT`.",
		when: masterDiffers},
	{Name: RuleFactsMissing, Action: Wait,
		Why:  "A server answers but was not examined since the chain last changed.",
		when: factsMissing},
	{Name: RuleProtectionUnproved, Action: Wait,
		Why:  "No fault is known, but recent facts do not prove that acknowledged writes are on two servers.",
		Do:   "If it lasts: `failoverd doctor PRODUCT`.",
		when: protectionUnproved},
	{Name: RuleHealthy, Action: None,
		Why: "Everything is as it should be.",
		when: func(*Assessment) (ruleMatch, bool) {
			return ruleMatch{why: "all servers answer and replicate as they should"}, true
		}},
}

// tooFewViews matches if fewer than a majority of the watchers have a fresh probe of the master.
func tooFewViews(p *Assessment) (ruleMatch, bool) {
	views := len(p.fresh) - p.seen[p.master.Name].absent // one that has not asked the master yet is none
	if views >= p.quorum() {
		return ruleMatch{}, false
	}
	return ruleMatch{why: fmt.Sprintf("%d of %d watchers have a fresh view, %d are needed", views, p.Watchers, p.quorum())}, true
}

// publishBehind matches if the published topology file does not show the present chain.
func publishBehind(p *Assessment) (ruleMatch, bool) {
	return ruleMatch{why: fmt.Sprintf("the published file does not show epoch %d as it is", p.Chain.Epoch)}, !p.Published
}

func joinNames(names []string) string { return strings.Join(names, ", ") }

// Transactions returns "1 transaction" or "2 transactions".
func Transactions[N int | int64](n N) string { return countOf(int64(n), "transaction") }

// ErrantTransactions returns "1 errant transaction" or "2 errant transactions".
func ErrantTransactions(n int64) string { return countOf(n, "errant transaction") }

func countOf(n int64, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
