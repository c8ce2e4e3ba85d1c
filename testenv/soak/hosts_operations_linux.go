package soak

var (
	mostlyCandidate = []string{master, candidate, candidate, candidate, slave, dump}
	eitherAcker     = []string{master, master, master, candidate}
)

// hostOperations are what happens at a common site. What comes before a slash is the family, and its rows stand together. Each command
// that changes something is named in a row.
var hostOperations = table{
	// What people and machines do beside failoverd.
	{"restart", event, 1, mostlyMaster, typing("systemctl restart $UNIT"), "systemctl restart, with its failoverd server hand-over"},
	{"upgrade/mysql", event, 2, mostlyMaster, typing(upgradeMySQL), "MySQL is stopped, gets a new program, and is started"},
	{"upgrade/failoverd", event, 1, anywhere, typing("apt-get install -y --reinstall /mnt/failoverd.deb"), "the package comes again"},
	{"reboot", event, 1, mostlyMaster, takingAway((*round).reboot), "systemctl reboot"},
	{"rollout/in-turn", event, 4, anywhere, (*round).rollOutInTurn, "a changed my.cnf, and restarts that end at this seat"},
	{"rollout/at-once", event, 1, nowhere, (*round).rollOutAtOnce, "the same, and all servers restart together"},
	{"certificate/renewed", event, 2, anywhere, onHost((*round).renewCertificate), "MySQL gets a new key, and a certificate of the site's CA"},
	{"certificate/expired", event, 2, anywhere, onHost((*round).expireCertificate), "the same with one that ends, and is renewed later"},
	{"certificate/pinned", event, 1, anywhere, onHost((*round).pinCertificate), "a renewal, and failoverd tls unverify"},
	{"certificate/refreshed", event, 1, anywhere, typing("failoverd tls refresh"), "failoverd tls refresh"},
	{"rm-logs", event, 1, mostlyMaster, onHost((*round).removeLogs), "rm binlog.0*, and MySQL begins its next log"},
	{"kill", event, 1, mostlyCandidate, onHost((*round).killMySQL), "kill -9 of mysqld, which systemd starts after failoverd rewind"},
	{"lose-host/judged", event, 3, eitherAcker, (*round).tryStatusOnHosts, "it is off for 20 s, and status is held against what follows"},
	{"lose-host/briefly", event, 1, mostlyMaster, takingAway((*round).dipPower), "it loses its power, and boots at once"},
	{"replace/lost", event, 2, anywhere, takingAway((*round).replaceLost),
		"an empty disk: failoverd server mark-dead, failoverd token create --replace and failoverd enroll"},
	{"replace/retired", event, 1, replicas, takingAway((*round).replaceRetired), "the same, after failoverd host remove and failoverd leave"},
	{"batch", event, 1, nowhere, (*round).batchJob, "two sessions rewrite a table for 20 s, and the candidate falls behind"},
	{"migration/table", event, 2, nowhere, migrating(copyTable), "an ALTER TABLE that copies the table"},
	{"migration/program", event, 1, nowhere, migrating(replacePrograms), "a function and a trigger are replaced"},
	{"migration/account", event, 1, nowhere, (*round).changePassword, "an account gets a new password"},
	{"drift/rows", event, 1, replicas, (*round).driftOne, "a replica loses rows without a GTID, and failoverd verify runs"},
	{"drift/all", event, 1, nowhere, driftAll(loseInvoices), "the same at all replicas"},
	{"drift/zones", event, 1, nowhere, driftAll(loseZones), "the same with their time zone tables"},
	{"second-person/pause", event, 1, nowhere, (*round).pauseTwice, "a shorter pause is ordered during one without an end"},
	{"second-person/switchover", event, 1, nowhere, (*round).switchOverTwice, "two people order a switchover at once"},
	{"second-person/restart", event, 1, anywhere, onHost((*round).restartInSwitchover), "a restart during another person's switchover"},

	// failoverd's own commands.
	{"promote/switchover", event, 3, nowhere, ordering(switchOver), "failoverd switchover"},
	{"promote/candidate", event, 1, []string{slave}, (*round).raise, "failoverd server make-candidate"},
	{"promote/forced", event, 1, atMaster, onHost((*round).forceFailover), "in a pause the master is stopped, and failoverd failover runs"},
	{"settings/online", event, 4, nowhere, (*round).setOnline, "failoverd settings, also for a longer expiry of the logs"},
	{"settings/restart", event, 1, nowhere, (*round).setByRestart, "failoverd settings for a variable that needs a restart"},
	{"settings/reset", event, 1, nowhere, (*round).resetSetting, "failoverd settings --reset"},
	{"undo/update", event, 1, nowhere, undoing(wrongUpdate), "a wrong UPDATE, and failoverd undo"},
	{"undo/delete", event, 1, nowhere, undoing(wrongDelete), "the same for a DELETE that cascades"},
	{"key/new", event, 1, nowhere, atDumpHost("failoverd backup run --new-key"),
		"failoverd backup run --new-key, and failoverd backup identity when status asks for it"},
	{"key/anew", event, 1, nowhere, atDumpHost(encryptAnew), "the encryption is ended, and begun again with --encrypt"},
	{"rolling-restart", event, 1, nowhere, insisting("rolling-restart shop --yes"), "failoverd rolling-restart"},
	{"passwords", event, 1, nowhere, insisting("passwords rotate shop --yes"), "failoverd passwords rotate"},
	{"purge-logs", event, 1, nowhere, (*round).purgeLogs, "failoverd purge-logs"},
	{"rebuild/clone", event, 2, replicas, (*round).rebuild, "failoverd server rebuild"},
	{"rebuild/reinit", event, 1, replicas, takingAway((*round).reinit), "MySQL cannot start, and failoverd server reinit runs"},
	{"hold/maintenance", event, 3, replicas, (*round).maintainAWhile, "failoverd server maintenance, for 20 s"},
	{"hold/pause", event, 2, nowhere, forAWhile("pause shop --reason soak", "resume shop"), "failoverd pause, and failoverd resume"},
	{"hold/observe", event, 1, nowhere, forAWhile("mode shop observe --yes", "mode shop auto --yes"), "failoverd mode, for 20 s"},
	{"hold/brake", event, 1, nowhere, forAWhile("brake on --reason soak", "brake watch"), "failoverd brake, for 20 s"},
	{"backup/now", event, 3, nowhere, inAnotherTerminal("backup now shop"), "failoverd backup now"},
	{"backup/prune", event, 1, nowhere, atDumpHost("failoverd backup prune shop"), "failoverd backup prune"},
	{"backup/drill", event, 1, nowhere, atDumpHost("failoverd backup drill shop"), "failoverd backup drill"},
	{"upkeep/leader", event, 3, nowhere, ordering("watchers transfer"), "failoverd watchers transfer"},
	{"upkeep/verify", event, 2, nowhere, inAnotherTerminal("verify shop"), "failoverd verify"},
	{"upkeep/doctor", event, 1, atMaster, typing("failoverd doctor shop --fix --yes"), "failoverd doctor --fix"},
	{"upkeep/ack", event, 1, nowhere, ordering("ack shop --reason soak --for 20s"), "failoverd ack"},
	{"upkeep/session", event, 1, atMaster, (*round).killSession, "failoverd kill, for a forgotten transaction"},
	{"upkeep/receiver", event, 1, atMaster, typing(addReceiver), "failoverd notify add, and failoverd notify remove"},
	{"upkeep/token", event, 1, atMaster, typing(revokeToken), "failoverd token create, and failoverd token revoke"},
	{"upkeep/leaver", event, 1, atMaster, typing(revokeLeaver), "a person's certificate is made, and failoverd tls revoke ends it"},
	{"upkeep/inventory", event, 1, nowhere, withPolicy("verifyEvery: 6d"), "failoverd apply"},
}
