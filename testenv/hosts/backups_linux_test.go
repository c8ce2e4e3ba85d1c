package hosts

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// snapshots are those in the store, the newest last.
func (t *trial) snapshots() (all []wire.Copy) {
	t.Helper()
	require.NoError(t, t.ask(t.desk(), "backup ls shop", &all))
	return all
}

func (t *trial) snapshotNow() wire.Copy {
	t.Helper()
	began := time.Now()
	t.run(t.desk(), "failoverd backup now shop")
	all := t.snapshots()
	require.NotEmpty(t, all)
	newest := all[len(all)-1]
	require.WithinRange(t, newest.Point, began, time.Now())
	return newest
}

// The drill's mysqld runs inside the restrictions of the dump service's unit.
func dumpAndDrill(t *trial) {
	assert.Positive(t, t.snapshotNow().Rows)
	began := time.Now()
	t.run(t.desk(), `cp -p /etc/failoverd/dump.yaml .
		{ sed '/^drill:/,/^[^ ]/{/^drill:\|^ /d}' dump.yaml
		  echo 'drill: {every: 1m, mysqld: /usr/sbin/mysqld, dir: /var/lib/failoverd-dump/drill}'; } >/etc/failoverd/dump.yaml
		systemctl restart failoverd-dump`)
	drill := t.awaitAt(t.desk(), "a drill", func(p api.Product) bool {
		return p.Backups != nil && p.Backups.Drill != nil && p.Backups.Drill.At.After(began)
	}).Backups.Drill
	assert.True(t, drill.Passed, drill.Why)
	t.run(t.desk(), "cp -p dump.yaml /etc/failoverd; systemctl restart failoverd-dump")
}

// The newest rows come from the shipped binary log.
func restore(t *trial) {
	t.snapshotNow()
	t.awaitWrites()
	moment := time.Now()
	t.awaitShipped(moment)
	require.NoError(t, t.restoreHasAllUntil(moment, ""))
}

func (t *trial) awaitShipped(moment time.Time) {
	t.Helper()
	moment = moment.Add(2 * time.Second) // the dump slave may lag
	t.awaitAt(t.desk(), "the binary log in the store", func(p api.Product) bool {
		return p.Backups != nil && len(p.Backups.Stores) == 1 && p.Backups.Stores[0].ShippedMs >= 0 &&
			time.Since(moment).Milliseconds() > p.Backups.Stores[0].ShippedMs
	})
}

// restoreHasAllUntil makes a new server from the store, and looks there for each write that was acknowledged before a moment.
func (t *trial) restoreHasAllUntil(moment time.Time, flags string) error {
	if _, err := t.try(t.desk(), "rm -rf /srv/restored; failoverd backup restore shop --new /srv/restored "+flags); err != nil {
		return err
	}
	ids := t.run(t.desk(), `mysqld --defaults-file=/srv/restored/my.cnf --socket=/tmp/restored.sock --skip-networking --daemonize &>/dev/null
		trap 'kill $(</srv/restored/mysqld.pid); while [ -e /srv/restored/mysqld.pid ]; do sleep 0.1; done' EXIT
		MYSQL_PWD=Shop-secret-1 mysql --no-defaults --socket=/tmp/restored.sock --user=shop -Ne 'SELECT id FROM shop.ledger'`)
	return t.hasAllUntil(moment, strings.Fields(ids))
}

// hasAllUntil looks among ids for each write that was acknowledged before a moment, and for rows that nobody wrote.
func (t *trial) hasAllUntil(moment time.Time, ids []string) error {
	if findings := ledger.JudgeRestore(t.app.Writes(), moment, time.Now(), ids); len(findings) > 0 {
		return fmt.Errorf("the restored server %s", strings.Join(findings, ", and "))
	}
	return nil
}

// The clone leaves a gap in the shipped binary log.
func restoreAfterDumpRebuild(t *trial) {
	t.snapshotNow()
	t.await("a time without a scheduled snapshot, which would close the gap", func() error {
		if copies := t.product().Backups; copies == nil || copies.NextMs < (150*time.Second).Milliseconds() {
			return errors.New("one is due soon")
		}
		return nil
	})
	cloned := t.lastClone(t.desk())
	t.run(t.desk(), "failoverd server maintenance shop db4 --reason test --yes; failoverd server rebuild shop db4 --yes")
	t.awaitClone(t.desk(), cloned)
	t.awaitHealthy()
	moment := time.Now()
	t.awaitShipped(moment)
	require.Less(t, time.Since(moment), time.Minute, "the gap did not start a snapshot")
	require.NoError(t, t.restoreHasAllUntil(moment, ""))
}

// The master commits empty transactions under the GTIDs that the rewind cut off. A snapshot that has those is good.
func snapshotAfterRewind(t *trial) {
	t.losePowerAndRewind(0)
	t.awaitWrites()
	moment := time.Now()
	t.awaitShipped(moment)
	newest := t.snapshotNow()
	require.NoError(t, t.restoreHasAllUntil(moment, "--snapshot "+newest.ID))
}
