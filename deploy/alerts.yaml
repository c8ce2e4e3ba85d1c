# Prometheus alerting rules for job "failoverd": every watcher's /metrics over TLS,
# with a client certificate that "failoverd tls cert" made.
# What the leader alone knows is missing from the other watchers' answers.
# The annotation "manual" is the page and heading for it in failoverd's repository.
groups:
  - name: failoverd
    rules:
      - alert: FailoverdWatcherDown
        expr: up{job="failoverd"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/watchers.md#replace-a-watcher
          summary: "Watcher {{ $labels.instance }} does not answer"
          description: One watcher may be missing. With two missing, nothing is promoted; writes go on.

      - alert: FailoverdWatcherCannotStore
        expr: max by (watcher) (failoverd_watcher_cannot_store) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#handle-a-full-disk
          summary: "Watcher {{ $labels.watcher }} cannot store journal entries"
          description: Its disk is full or stuck, and it does not count for a majority. failoverd watchers shows the error.

      - alert: FailoverdWatcherDiskLow
        expr: min by (watcher) (failoverd_watcher_disk_free_bytes / failoverd_watcher_disk_size_bytes) < 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#handle-a-full-disk
          summary: "Watcher {{ $labels.watcher }} has less than 10% of its disk free"
          description: A watcher with a full disk does not count for a majority. Free some space.

      - alert: FailoverdServerDiskLow
        expr: min by (product, server) (failoverd_server_disk_free_bytes / failoverd_server_disk_size_bytes) < 0.1
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#handle-a-full-disk
          summary: "{{ $labels.product }}: {{ $labels.server }} has less than 10% of a disk free"
          description: "MySQL stops writing when a disk is full. failoverd status {{ $labels.product }} says which one it is."

      - alert: FailoverdNoLeader
        expr: (max(failoverd_leader) or vector(0)) < 1
        for: 30s
        labels: {severity: critical}
        annotations:
          manual: docs/watchers.md#two-of-three-are-lost-for-good
          summary: No watcher leads
          description: Nothing will be promoted or published. Bring a majority of the watchers back.

      - alert: FailoverdLeaderUnsteady
        expr: max(max_over_time(failoverd_term[1h])) - min(min_over_time(failoverd_term[1h])) > 5
        labels: {severity: warning}
        annotations:
          manual: docs/watchers.md#running-the-watchers
          summary: "The watchers elected a leader {{ $value }} times within an hour"
          description: "Nothing is promoted during an election. The watchers' network, disks or processors are too slow: their logs say why each leadership was lost."

      # The next six repeat the state that "failoverd status" and the panel show. Later ones name single causes.
      - alert: FailoverdNeedsAPerson
        expr: failoverd_level{level="needs-you"} == 1 and on (product, instance) failoverd_writes_work{answer="yes"} == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }} needs you, and its writes may not work"
          description: "failoverd does not go on by itself: failoverd status {{ $labels.product }} says what to do."

      - alert: FailoverdTaskOpen
        expr: failoverd_level{level="needs-you"} == 1 and on (product, instance) failoverd_writes_work{answer="yes"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }} needs you; its writes work"
          description: "failoverd status {{ $labels.product }} says what to do."

      - alert: FailoverdWritesStopped
        expr: failoverd_writes_work{answer="yes"} == 0 and on (product, instance) failoverd_level{level="needs-you"} == 0 and on (instance) failoverd_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: writes do not work, or nothing confirms that they do"
          description: "failoverd status {{ $labels.product }} says what failoverd does about it."

      - alert: FailoverdRepairUnfinished
        # Each repair takes seconds, a rebuild excepted.
        expr: failoverd_level{level="in-progress"} == 1 unless on (product, instance) (failoverd_open_plan{kind="rebuild"} or failoverd_rule{rule=~"server-rebuild|server-refill"} == 1)
        for: 10m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: a repair does not finish"
          description: "failoverd explain {{ $labels.product }} says whom it waits for."

      - alert: FailoverdAtRisk
        expr: failoverd_level{level="at-risk"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }} has been at risk for an hour"
          description: "failoverd status {{ $labels.product }} says why."

      - alert: FailoverdStateUnknown
        expr: failoverd_level{level="unknown"} == 1 and on (instance) failoverd_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: the leader cannot tell how it is"
          description: "failoverd explain {{ $labels.product }} shows what each watcher sees."

      - alert: FailoverdBrakeHolds
        expr: max(failoverd_brake_holds) == 1 and on () max(failoverd_brake{mode="watch"}) == 1
        labels: {severity: critical}
        annotations:
          manual: docs/concepts.md#what-failoverd-promises
          summary: Many products failed over at once, the global brake holds the others
          description: "Check whether the watchers or their network are at fault. failoverd brake shows it; failoverd brake off --for 10m --reason TEXT lets all go, failoverd failover PRODUCT --reason TEXT one."

      - alert: FailoverdBrakeSet
        expr: max by (mode) (failoverd_brake{mode=~"on|off"}) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          manual: docs/concepts.md#what-failoverd-promises
          summary: "Somebody set the global brake {{ $labels.mode }} an hour ago"
          description: "on stops every automatic failover, off lets any number happen at once. failoverd brake watch returns to the rule."

      - alert: FailoverdFailoverSkipped
        expr: max by (product) (increase(failoverd_failovers_skipped_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: a failover was due and was not done"
          description: "failoverd explain {{ $labels.product }} says why, whom it waits for, and the command that overrides."

      - alert: FailoverdWritesStalled
        expr: max by (product) (failoverd_writes_stalled or failoverd_rule{rule="writes-stalled"}) == 1
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: commits have waited for 10 seconds"
          description: "failoverd status {{ $labels.product }} names the cause, and the command that lets writes go on."

      - alert: FailoverdUnknownAcker
        expr: failoverd_rule{rule="unknown-acker"} == 1
        for: 15s
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: a replica outside the inventory has semi-sync on"
          description: "A failover can lose what only it acknowledged. failoverd status {{ $labels.product }} names it, and the SQL that ends this."

      - alert: FailoverdDataDiffers
        expr: failoverd_server_data_differs == 1 and on (instance) failoverd_leader == 1
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: the data of {{ $labels.server }} differs from the master's"
          description: "failoverd verify {{ $labels.product }} --last names the rows. failoverd server rebuild replaces the data."

      - alert: FailoverdDurabilityWeak
        expr: failoverd_rule{rule="durability-weak"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: a server's settings let acknowledged writes be lost by a crash"
          description: "failoverd doctor {{ $labels.product }} names them, with the SQL that repairs them."

      - alert: FailoverdUnprotected
        expr: failoverd_protected == 0 and on (instance) failoverd_leader == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          manual: docs/concepts.md#what-failoverd-promises
          summary: "{{ $labels.product }}: acknowledged writes are not proved to be on two servers"
          description: "Losing the master now can lose writes. failoverd status {{ $labels.product }} says why. Expected with durability async."

      - alert: FailoverdNoFailover
        # What a person chose, and the hold-down, page nobody.
        expr: failoverd_failover_possible == 0 and on (instance) failoverd_leader == 1 unless on (product, instance) failoverd_readiness{obstacle=~"mode|pause|brake|hold-down"}
        for: 2m
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: if the master's host were lost now, writes would not return by themselves"
          description: "failoverd status {{ $labels.product }} says why, and what to do."

      - alert: FailoverdAutomationOff
        expr: failoverd_auto == 0 and on (instance) failoverd_leader == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: paused or in observe mode"
          description: failoverd watches and will not act.

      - alert: FailoverdPromoted
        # What one watcher knows may be old for a while after its start.
        expr: max by (product) (failoverd_epoch) > max by (product) (failoverd_epoch offset 10m)
        labels: {severity: info}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }} has a new master"
          description: "failoverd history {{ $labels.product }} shows why and how long it took."

      - alert: FailoverdServerDown
        expr: max by (product, server, seat) (failoverd_server_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: {{ $labels.server }} ({{ $labels.seat }}) does not answer any watcher"

      - alert: FailoverdServerOut
        expr: max by (product, server, seat) (failoverd_server_in_rotation + failoverd_server_in_maintenance) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: {{ $labels.server }} is out of rotation"
          description: "It is back by itself once it answers and holds nothing that the chain lacks; a quarantined one is rebuilt by itself where the policy says rebuild: auto, else with failoverd server rebuild."

      - alert: FailoverdReplicaBroken
        expr: failoverd_rule{rule="replica-broken"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: a replica's applier stopped with an error"

      - alert: FailoverdRebuildLong
        expr: failoverd_rule{rule=~"server-rebuild|server-refill"} == 1 or max by (product, kind) (failoverd_open_plan{kind="rebuild"}) == 1
        for: 12h
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: a server has been rebuilt for half a day"
          description: "failoverd status {{ $labels.product }} says how far it is."

      - alert: FailoverdReplicaSilent
        expr: failoverd_link_silence_seconds > 10
        for: 30s
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: {{ $labels.server }} has not heard its source for {{ $value }} s"

      - alert: FailoverdReplicaBehind
        expr: failoverd_lag_transactions > 10000 unless on (product, server) failoverd_requirement_unmet{requirement="delay"}
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#verdicts
          summary: "{{ $labels.product }}: {{ $labels.server }} ({{ $labels.seat }}) is {{ $value }} transactions behind"
          description: A promotion waits until the new master has executed all of them.

      - alert: FailoverdFailoverSlow
        # For a limit of your own, compare failoverd_failover_estimate_seconds.
        expr: failoverd_rule{rule=~"failover-slow"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          manual: docs/busy-master.md#how-long-a-failover-would-take
          summary: "{{ $labels.product }}: a failover would stop writes for long"
          description: "The candidate has much to execute. failoverd status {{ $labels.product }} says for how long; maxApplyLag limits it."

      - alert: FailoverdCommitsThrottled
        expr: failoverd_rule{rule="commits-throttled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/busy-master.md#flow-control
          summary: "{{ $labels.product }}: a slow candidate delays every commit"
          description: "Repair or replace the candidate, or raise or remove maxApplyLag. failoverd status {{ $labels.product }} has the lag."

      - alert: FailoverdPlanOpen
        # A rebuild clones all data of a server.
        expr: max by (product, kind) (failoverd_open_plan{kind!="rebuild"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: the {{ $labels.kind }} is not finished"

      - alert: FailoverdPlansGivenUp
        expr: max by (product, kind) (increase(failoverd_plans_aborted_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          manual: docs/operations.md#something-is-wrong
          summary: "{{ $labels.product }}: the {{ $labels.kind }} is given up again and again"

      - alert: FailoverdStoreFailing
        expr: failoverd_store_failing == 1 and on (instance) failoverd_leader == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          manual: docs/object-stores.md#when-the-store-fails
          summary: The published config cannot be stored
          description: Web servers hear of changes from the watchers meanwhile; one that starts now gets the old file.

      - alert: FailoverdStoreBehind
        expr: failoverd_published_version > failoverd_stored_version and on (instance) failoverd_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/object-stores.md#when-the-store-fails
          summary: The stored config is older than the published one

      - alert: FailoverdFurtherStoreBehind
        # The first store, which the label calls "store", has the two alerts above.
        expr: max by (store) (failoverd_config_store_behind_seconds{store!="store"}) > 300 or max by (store) (failoverd_config_store_failing{store!="store"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          manual: docs/object-stores.md#several-stores-for-the-published-config
          summary: "The store {{ $labels.store }} lacks the newest published config"
          description: "Web servers get it from the other stores and the watchers. failoverd status shows what this one answers, and failoverd store check what it lacks."

      - alert: FailoverdWebServerRefuses
        expr: max(failoverd_web_servers_refusing) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          manual: docs/watchers.md#change-the-key-of-the-published-config
          summary: "{{ $value }} web servers do not take the published config"
          description: "They would miss the next failover. failoverd status names them; their publicKeys may lack the key that signs."

      - alert: FailoverdWebServersBehind
        # Those that refuse the config have an alert of their own.
        expr: max(failoverd_followers_behind) > 0 unless on () max(failoverd_web_servers_refusing) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          manual: docs/web-servers.md#which-web-servers-have-moved
          summary: "{{ $value }} web servers run on an old config"
          description: "They may write to a master that was replaced. failoverd followers names them first, with the error of their last reload: fix it there, the reload is retried within a minute. One that does not report may be gone; it is forgotten after an hour."

      - alert: FailoverdWebServersSilent
        expr: max(failoverd_followers_silent) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/web-servers.md#which-web-servers-have-moved
          summary: "{{ $value }} web servers do not report any more"
          description: "They may miss the next failover. failoverd followers names them: systemctl status failoverd-follow there. One that is gone for good is forgotten after an hour."

      - alert: FailoverdMessagesNotTaken
        expr: max by (target) (increase(failoverd_notifications_total{result="failed"}[15m])) > 3
        labels: {severity: warning}
        annotations:
          manual: docs/notifications.md#notifications
          summary: "The receiver {{ $labels.target }} takes no messages"
          description: "failoverd notify test {{ $labels.target }} shows what it answers. Messages are retried for 6 hours."

      - alert: FailoverdCertificateEnds
        expr: min by (role, name) (failoverd_certificate_expiry_seconds) < 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          manual: docs/watchers.md#renew-certificates
          summary: "The certificate of {{ $labels.role }} {{ $labels.name }} expires in {{ $value | humanizeDuration }}"
          description: "Its owner's TLS connections fail afterwards. failoverd tls renew makes a new one, where ca.key is; no restart is needed."

      # Backups in object stores, of products that have a dump service.
      - alert: FailoverdCopiesOld
        expr: max by (product) (failoverd_snapshot_age_seconds) > 2 * max by (product) (failoverd_snapshot_every_seconds) + 300
        for: 2m
        labels: {severity: critical}
        annotations:
          manual: docs/backup.md#set-it-up
          summary: "{{ $labels.product }}: the newest backup is {{ $value | humanizeDuration }} old"
          description: "failoverd status {{ $labels.product }} says why; failoverd backup now {{ $labels.product }} retries at once."

      # It also fires while the recovery point is unknown.
      - alert: FailoverdRecoveryPointBehind
        expr: max by (product) (failoverd_recovery_point_limit_seconds) unless on (product) (failoverd_recovery_point_seconds <= failoverd_recovery_point_limit_seconds)
        for: 5m
        labels: {severity: critical}
        annotations:
          manual: docs/backup.md#recovery-point-objective-rpo
          summary: "{{ $labels.product }}: a restore would lose more than the last {{ $value | humanizeDuration }}"
          description: "failoverd status {{ $labels.product }} says how much, and why; failoverd backup now {{ $labels.product }} takes a snapshot at once."

      - alert: FailoverdDumpServiceAway
        expr: max by (product) (max_over_time(failoverd_dump_service_up[1d])) == 1 unless on (product) max by (product) (failoverd_dump_service_up) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          manual: docs/backup.md#set-it-up
          summary: "{{ $labels.product }}: its dump service does not report"
          description: "Neither snapshots nor the binary log reach the stores if it does not run: systemctl status failoverd-dump beside the dump slave."

      - alert: FailoverdSnapshotFailing
        expr: max by (product) (failoverd_snapshot_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/backup.md#set-it-up
          summary: "{{ $labels.product }}: snapshots fail"
          description: "failoverd history {{ $labels.product }} says why."

      - alert: FailoverdShippingBehind
        expr: max by (product) (min by (product, instance) (failoverd_shipped_lag_seconds)) > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/object-stores.md#when-the-store-fails
          summary: "{{ $labels.product }}: no store has the binary log of the last {{ $value }} s"
          description: These writes are lost if all servers are lost (the RPO).

      - alert: FailoverdShippingFails
        expr: max by (product, store) (failoverd_ship_failing) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          manual: docs/object-stores.md#when-the-store-fails
          summary: "{{ $labels.product }}: the binary log does not get into the store {{ $labels.store }}"
          description: "failoverd status {{ $labels.product }} says why. Without it, there is no point-in-time recovery after the newest snapshot."

      - alert: FailoverdCopyStoreBehind
        expr: max by (product, store) (failoverd_store_unusable) == 1 or max by (product, store) (failoverd_store_behind_snapshots) > 4
        for: 15m
        labels: {severity: warning}
        annotations:
          manual: docs/object-stores.md#when-the-store-fails
          summary: "{{ $labels.product }}: the store {{ $labels.store }} falls behind with backups"
          description: It catches up by itself once it answers.

      - alert: FailoverdDrillFailed
        expr: min by (product) (failoverd_drill_passed) == 0
        labels: {severity: critical}
        annotations:
          manual: docs/backup.md#check-that-backups-are-good
          summary: "{{ $labels.product }}: a restore drill failed"
          description: "failoverd history {{ $labels.product }} says what differs; failoverd backup drill {{ $labels.product }} repeats the drill."

      - alert: FailoverdDrillOld
        expr: max by (product) (failoverd_drill_age_seconds) > 14 * 86400
        labels: {severity: warning}
        annotations:
          manual: docs/backup.md#check-that-backups-are-good
          summary: "{{ $labels.product }}: the last restore drill was {{ $value | humanizeDuration }} ago"
          description: "Nobody knows whether newer backups can be restored. failoverd backup drill {{ $labels.product }} tests one."

      # For the job that finds the exporters by itself.
      - alert: FailoverdExporterMissing
        expr: max by (product, server) (up{job="mysql"}) == 0 and on (product, server) max by (product, server) (failoverd_server_up) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          manual: docs/monitoring.md#prometheus
          summary: "{{ $labels.product }}: {{ $labels.server }} runs, and its mysqld_exporter does not answer"
