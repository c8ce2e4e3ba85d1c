package upgrade

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// nextSeries is where the manual's upgrade leads from each series of MySQL.
var nextSeries = map[string]string{"8.0": "8.4", "8.4": "9.7"}

// TestMajorMySQLUpgradeCanBeRolledBack runs docs/upgrade-mysql.md under writes, and kills the master at each stage.
//
//test:series
func TestMajorMySQLUpgradeCanBeRolledBack(t *testing.T) {
	u := newMajorUpgrade(t, stage.Options{Rewind: true})
	e2e.StartDump(t, u.Stage)

	u.stage("doctor warns of native passwords")
	u.atMaster("CREATE USER legacy@'%' IDENTIFIED WITH mysql_native_password BY 'secret'")
	assert.Regexp(t, `native-password[^\n]*\s+(at [^:]+: )?legacy@%`, u.doctor())

	u.stage("a server that locks an account out is no heir")
	u.upgrade("db2")
	u.Await("the bar", func(p api.Product) bool { return fails(p, "db2", topology.ReqLogins) && p.Open == nil && p.Protected })
	assert.Contains(t, u.refused("switchover", "shop", "--to", "db2", "--dry-run"), "legacy@%")
	u.failOverTo(u.older)
	u.changeLegacyAccount()

	u.stage("the other replicas are upgraded, as status says")
	for range 2 {
		next := regexp.MustCompile(`Next: upgrade MySQL at (\w+)`).FindStringSubmatch(u.Status().Versions)
		require.NotNil(t, next, u.Status().Versions)
		u.upgrade(next[1])
		e2e.AwaitHealthy(t, u.Stage)
	}
	assert.Contains(t, u.Status().Versions, `"failoverd switchover shop"`)
	u.restore()
	fallback := u.Stage.Master(t.Context()).Name
	u.failOverTo(u.newer)
	e2e.AwaitHealthy(t, u.Stage)

	u.stage("back, and forth again")
	u.Await("a way back", func(p api.Product) bool { return strings.Contains(p.Versions, "Way back: "+fallback) })
	u.switchOverTo(u.older, "--to", fallback)
	u.Insist("switchover", "shop", "--and-back", "--reason", "rehearsal", "--yes")
	require.Equal(t, fallback, u.Stage.Master(t.Context()).Name)
	assert.Contains(t, u.Insist("switchover", "shop", "--dry-run"), "fallback")
	u.switchOverTo(u.newer)
	u.switchOverTo(u.newer)
	assert.NotEqual(t, fallback, e2e.ServerIn(t, u.Stage, topology.Candidate).Name)

	u.stage("failoverd's own advice keeps the way back")
	u.followAdvice()
	e2e.AssertSameData(t, u.Stage)

	u.stage("a statement of the new series ends the way back, and holds up no failover")
	u.endWayBack(fallback)
	u.Await("protection", func(p api.Product) bool { return p.Protected })
	assert.Contains(t, u.refused("switchover", "shop", "--to", fallback, "--dry-run"), "way back ended")
	u.failOverTo(u.newer)

	u.stage("the fallback is upgraded")
	u.upgrade(fallback)
	e2e.AwaitHealthy(t, u.Stage)
	assert.Empty(t, u.Status().Versions)
	u.Insist("backup", "now", "shop")
	u.restore()
	e2e.AssertNothingLost(t, u.Stage)
	e2e.AssertSameData(t, u.Stage)
}

//test:series
func TestRollbackReplicaWithStoppedApplierAcksInThreeServerUpgrade(t *testing.T) {
	const fallback = "db4"
	_, newer := olderAndNewer(t)
	u := newMajorUpgrade(t, stage.Options{Webs: 1, Chain: testenv.Options{Servers: []testenv.ServerSpec{
		{Name: "db1", Zone: "a", Seat: testenv.Master, Mysqld: newer.Mysqld},
		{Name: "db2", Zone: "b", Seat: testenv.Candidate, Source: "db1", Mysqld: newer.Mysqld},
		{Name: fallback, Zone: "c", Seat: testenv.Dump, Source: "db1"},
	}}})
	u.atMaster("CREATE USER legacy@'%' IDENTIFIED WITH caching_sha2_password BY 'secret'")
	u.endWayBack(fallback)
	ready := func(p api.Product) bool {
		return p.Protected && p.Open == nil && len(p.Ackers) == 1 && !slices.ContainsFunc(p.Readiness, func(r promote.Rehearsal) bool {
			return r.Answer != topology.Yes && r.Obstacle != promote.ObstacleHoldDown
		})
	}

	u.stage("the master is killed")
	u.Await("readiness", ready)
	u.failOverTo(u.newer)

	u.stage("the candidate freezes")
	u.Await("readiness", ready)
	candidate := u.Chain.Server(e2e.ServerIn(t, u.Stage, topology.Candidate).Name)
	require.NoError(t, candidate.Freeze())
	u.Await("the fallback as acker", func(p api.Product) bool { return slices.Contains(p.Ackers, fallback) })
	u.atMaster("CREATE TABLE shop.acknowledged (id INT PRIMARY KEY)")
	u.stage("the fallback has acknowledged")
	require.NoError(t, candidate.Thaw())
	u.Await("readiness", ready)

	u.stage("the fallback is upgraded, and executes the relay log that it has kept")
	u.upgrade(fallback)
	e2e.AwaitHealthy(t, u.Stage)
	e2e.AssertNothingLost(t, u.Stage)
	e2e.AssertSameData(t, u.Stage)
}

// majorUpgrade is a deployment on its way from the tests' MySQL to a newer one.
type majorUpgrade struct {
	*e2e.Bed
	older, newer testenv.Install
	began        time.Time
}

func olderAndNewer(t *testing.T) (older, newer testenv.Install) {
	testenv.Long(t)
	older = e2e.Must(testenv.FindServer(t.Context(), nil))
	series, found := nextSeries[older.Version[:len("8.4")]]
	if !found {
		t.Skipf("no series follows MySQL %s: FAILOVERD_SERIES=8.0 or 8.4 chooses an older one", older.Version)
	}
	return older, e2e.Must(testenv.FindSeries(t.Context(), series, nil))
}

func newMajorUpgrade(t *testing.T, options stage.Options) *majorUpgrade {
	older, newer := olderAndNewer(t)
	if !mysqlversion.Parse(older.Version).NativePasswordByDefault() {
		options.Chain.Config = []string{"loose_mysql_native_password=ON"}
	}
	u := &majorUpgrade{Bed: e2e.On(t, e2e.NewStage(t, options)), older: older, newer: newer, began: time.Now()}
	t.Logf("from MySQL %s to %s", older.Version, newer.Version)
	e2e.AwaitWrites(t, u.Stage, 1)
	return u
}

func (u *majorUpgrade) stage(name string) {
	u.T.Logf("%s: %s", time.Since(u.began).Round(time.Second), name)
}

func (u *majorUpgrade) refused(args ...string) string {
	u.T.Helper()
	code, out, errs := e2e.Command(u.T, u.Stage, args...)
	require.NotZero(u.T, code, out)
	return e2e.Unwrapped(errs)
}

func (u *majorUpgrade) doctor() string {
	_, out, errs := e2e.Command(u.T, u.Stage, "doctor", "shop")
	return out + errs
}

func (u *majorUpgrade) atMaster(statement string) {
	u.T.Helper()
	require.NoError(u.T, u.Stage.Master(u.T.Context()).Exec(u.T.Context(), statement))
}

func (u *majorUpgrade) upgrade(name string) {
	u.T.Helper()
	u.Insist("server", "maintenance", "shop", name, "--reason", "upgrade", "--yes")
	require.NoError(u.T, u.Chain.Server(name).Upgrade(u.T.Context(), u.newer))
	u.Insist("server", "maintenance", "shop", name, "--end", "--yes")
	e2e.StartStopped(u.T, u.Stage)
}

func (u *majorUpgrade) changeLegacyAccount() {
	u.atMaster("ALTER USER legacy@'%' IDENTIFIED WITH caching_sha2_password BY 'secret'")
	e2e.AwaitHealthy(u.T, u.Stage)
	u.Insist("backup", "now", "shop")
}

// endWayBack sends the master a statement that the older series does not know.
func (u *majorUpgrade) endWayBack(fallback string) {
	u.T.Helper()
	if u.older.Version[:3] == "8.0" {
		u.atMaster("GRANT TRANSACTION_GTID_TAG ON *.* TO legacy@'%'")
	} else {
		u.atMaster("CREATE TABLE shop.embeddings (id INT PRIMARY KEY, v VECTOR(3))")
	}
	e2e.AwaitAnswers(u.T, u.Stage, `way back ended at `+fallback+`.*Upgrade MySQL there`, "status", "shop")
	assert.EventuallyWithT(u.T, func(c *assert.CollectT) { // while the applier is retried, the problem is that repair
		_, out, _ := e2e.Command(u.T, u.Stage, "status", "shop")
		assert.Regexp(c, `(?s)Problems:.*replica-broken `+fallback+`.*[0-9a-f]{12}:\d+`, out, "the problem names the transaction")
	}, e2e.Timeout, 100*time.Millisecond)
}

// failOverTo kills the master, and starts it again once a server with this MySQL has taken over.
func (u *majorUpgrade) failOverTo(want testenv.Install) {
	u.T.Helper()
	u.Await("readiness", func(p api.Product) bool { return p.Protected && p.Open == nil })
	epoch := u.Status().Epoch
	u.Stage.Master(u.T.Context()).Kill()
	u.promoted(epoch, want)
	e2e.StartStopped(u.T, u.Stage)
}

func (u *majorUpgrade) switchOverTo(want testenv.Install, flags ...string) {
	u.T.Helper()
	epoch := u.Status().Epoch
	u.T.Log(u.Insist(append([]string{"switchover", "shop", "--reason", "upgrade", "--yes"}, flags...)...))
	u.promoted(epoch, want)
	e2e.AwaitHealthy(u.T, u.Stage)
}

func (u *majorUpgrade) promoted(before uint64, want testenv.Install) {
	u.T.Helper()
	e2e.AwaitWrites(u.T, u.Stage, before+1)
	e2e.AwaitEpoch(u.T, u.Stage, before+1)
	master := u.Stage.Master(u.T.Context())
	require.Equal(u.T, want.Version, master.Install().Version, master.Name)
	e2e.AssertNothingLost(u.T, u.Stage)
	db := e2e.Must(sql.Open("mysql", "legacy:secret@tcp("+master.Addr()+")/"))
	defer db.Close()
	assert.NoError(u.T, db.PingContext(u.T.Context()), "the account logs in at %s", master.Name)
}

// followAdvice runs the output of "grants" at the master, and doctor's SQL for the control account of each server.
func (u *majorUpgrade) followAdvice() {
	ctx := u.T.Context()
	script := func(server *testenv.Server, text string) {
		conn := e2e.Must(server.DB().Conn(ctx))
		defer conn.Close()
		for statement := range strings.SplitSeq(regexp.MustCompile(`(?m)^--.*$`).ReplaceAllString(text, ""), ";") {
			if strings.TrimSpace(statement) != "" {
				_, err := conn.ExecContext(ctx, statement)
				require.NoError(u.T, err, "at %s: %s", server.Name, statement)
			}
		}
	}
	_, grants, _ := e2e.Run(u.T, "grants")
	script(u.Stage.Master(ctx), grants)
	for _, f := range e2e.Must(u.Client.Doctor(ctx, "shop")) {
		if f.Check == "control-account" && f.Fix != "" {
			at := u.Chain.Server(f.Server)
			if strings.HasPrefix(f.Fix, "GRANT") { // it is logged, and so reaches the replicas
				at = u.Stage.Master(ctx)
			}
			u.T.Logf("at %s: %s", at.Name, f.Fix)
			script(at, f.Fix)
		}
	}
}

// restore makes a server of the newer MySQL from the backups. It has every write that was acknowledged before.
func (u *majorUpgrade) restore() {
	u.T.Helper()
	ledgers, dir := e2e.Ledgers(u.T, u.Stage), filepath.Join(u.Dir, fmt.Sprint("restored", u.Status().Epoch))
	e2e.AwaitBinlogShipped(u.T, u.Stage, time.Now())
	code, out, errs := e2e.Run(u.T, "backup", "restore", "shop", "--new", dir, "--store", "file://"+u.Stage.Dump.Dir, "--mysqld",
		u.newer.Mysqld)
	require.Zero(u.T, code, out+errs)
	db, stop := e2e.BootRestored(u.T, u.newer.Mysqld, dir)
	defer stop()
	acked, rows := 0, 0
	for _, writes := range ledgers {
		acked += len(writes.Acked())
	}
	require.NoError(u.T, db.QueryRowContext(u.T.Context(), "SELECT COUNT(*) FROM shop.ledger").Scan(&rows))
	assert.GreaterOrEqual(u.T, rows, acked)
}

func fails(p api.Product, server, requirement string) bool {
	return slices.ContainsFunc(p.Unmet()[server], func(unmet topology.Unmet) bool { return unmet.Requirement == requirement })
}
