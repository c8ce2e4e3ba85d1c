package protected

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestUnknownSemiSyncReplicaMakesTheProductUnprotectedUntilFixed(t *testing.T) {
	d := shared(t)
	outsider := d.outsideReplica(d.Master, true)

	d.Await("the product is not protected", e2e.Unprotected)
	d.StatusPrints(string(topology.RuleUnknownAcker))

	_, remedy, _ := strings.Cut(d.StatusMatch(regexp.QuoteMeta(outsider.Host)+` run SET PERSIST [^.]+`), " run ")
	d.SQL(outsider, strings.Split(remedy, "; ")...)
	d.Await("the chain is healthy", e2e.Healthy)
	d.Recovers()
}

func TestIsolatedMasterWithAnUnknownSemiSyncReplicaLosesNoWrite(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	outsider := d.outsideReplica(d.Master, true)
	d.WritesFlowFor(5 * time.Second)

	d.Isolate(d.Master, outsider.Name)

	d.Await("failoverd has decided", d.Decided)
	d.WritesFlow()
	d.NothingIsLost()
	d.StatusPrints(outsider.Host)
	require.NoError(t, d.Chain.HealAll())
	d.Await("the master answers again", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleUnknownAcker })
	d.Recovers()
}

// It may hold a commit that the chain takes back, and its GTIDs will not show that. Its owner has to be told.
func TestUnmanagedReplicaIsReportedBeforeAndAfterFailover(t *testing.T) {
	d := shared(t)
	outsider := d.outsideReplica(d.Master, false)
	d.StatusPrints(outsider.Host)
	d.Await("the chain is healthy all the same", e2e.Healthy)
	entries := e2e.HistoryFromNow(t, d.Stage)

	d.Master.Kill()
	d.FailsOver()

	assert.Contains(t, d.Run("history", d.Product, "-n", "10"), outsider.Host)
	assert.Contains(t, asJSON(entries()), outsider.Host, "an earlier test's entry does not count")
	d.Recovers()
}

func TestSwitchoverIsRefusedIfTheMasterHasAnExternalChannel(t *testing.T) {
	for name, channel := range map[string]string{"named": "feed", "unnamed": ""} {
		t.Run(name, func(t *testing.T) {
			if channel == "" {
				testenv.Long(t)
			}
			d := shared(t)
			source, account, forChannel := d.spare(), testenv.Accounts.Replication, " FOR CHANNEL '"+channel+"'"
			d.SQL(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE "+name, "CREATE TABLE "+name+".t (id SERIAL)")
			d.SQL(d.Master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
				"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1%s",
				source.Host, source.Port, account.User, account.Password, forChannel), "START REPLICA"+forChannel)
			d.AwaitValue(d.Slave, "SELECT COUNT(*) FROM "+name+".t", "0")

			d.Refuses("channel", "switchover", d.Product, "--yes")

			d.StatusPrints("channel")
			d.SQL(source, "INSERT INTO "+name+".t VALUES ()")
			d.AwaitValue(d.Slave, "SELECT COUNT(*) FROM "+name+".t", "1")
			d.SQL(d.Master, "STOP REPLICA"+forChannel, "RESET REPLICA ALL"+forChannel, "DROP DATABASE "+name)
			d.Recovers()
		})
	}
}

func TestSuggestedSQLAttachesTheDefaultExternalChannel(t *testing.T) {
	d := shared(t)
	source, account := d.spare(), testenv.Accounts.Replication
	d.SQL(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE erp", "CREATE TABLE erp.t (id SERIAL)")
	d.SQL(d.Master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
		"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1",
		source.Host, source.Port, account.User, account.Password), "START REPLICA")
	d.AwaitValue(d.Slave, "SELECT COUNT(*) FROM erp.t", "0")
	d.setOwnDelay("1") // the probe that brings this into the journal brings the channel too

	d.Master.Kill()
	next := d.FailsOver()
	left := "the default channel from " + source.Addr() + " was left behind"
	d.StatusPrints(left)
	d.SQL(source, "INSERT INTO erp.t VALUES ()") // the old master may get it when it starts
	d.Do(d.Master.Start)
	d.Await("the old master is judged", func(p api.Product) bool {
		return p.Open == nil && !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing == topology.Out })
	})

	d.StatusPrints(left)
	status := d.StatusPrints("CHANGE REPLICATION SOURCE")
	attach := regexp.MustCompile(`CHANGE REPLICATION SOURCE[^"]+`).FindString(status)
	d.SQL(next, strings.Split(strings.Replace(attach, "<password>", account.Password, 1), "; ")...)
	d.AwaitValue(next, "SELECT COUNT(*) FROM erp.t", "1")
	if remove := regexp.MustCompile(`STOP REPLICA FOR CHANNEL ''[^"]+`).FindString(status); remove != "" { // else its rejoin was faster
		d.SQL(d.Master, strings.Split(remove, "; ")...)
	}
	d.Await("the task has ended", func(p api.Product) bool { return e2e.Settled(p) && !strings.Contains(p.Summary.Do.Text, "CHANNEL") })
	d.SQL(source, "INSERT INTO erp.t VALUES ()")
	d.AwaitValue(d.Slave, "SELECT COUNT(*) FROM erp.t", "2")
	d.Await("the old master is back", e2e.Healthy)

	d.SQL(next, "STOP REPLICA", "RESET REPLICA ALL", "DROP DATABASE erp")
	d.Recovers()
}

func TestSuggestedSQLAttachesANamedExternalChannel(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	source, account := d.spare(), testenv.Accounts.Replication
	const forChannel, remove = " FOR CHANNEL 'crm'", "STOP REPLICA FOR CHANNEL 'crm'; RESET REPLICA ALL FOR CHANNEL 'crm'"
	d.SQL(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE crm", "CREATE TABLE crm.t (id SERIAL)")
	d.SQL(d.Master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
		"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1%s",
		source.Host, source.Port, account.User, account.Password, forChannel),
		"CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ('crm.private%')"+forChannel, "START REPLICA"+forChannel)
	d.AwaitValue(d.Slave, "SELECT COUNT(*) FROM crm.t", "0")
	d.setOwnDelay("1") // the probe that brings this into the journal brings the channel too

	d.Master.Kill()
	next := d.FailsOver()
	d.RestartWatchers() // none of them has seen the old master

	d.StatusPrints("channel crm from " + source.Addr() + " was left behind")
	status := d.StatusPrints(remove)
	assert.NotContains(t, status, "PASSWORD = '"+account.Password)
	attach := regexp.MustCompile(`CHANGE REPLICATION SOURCE[^"]+`).FindString(status)
	d.SQL(next, strings.Split(strings.Replace(attach, "<password>", account.Password, 1), "; ")...)
	d.SQL(source, "CREATE TABLE crm.private (id SERIAL)", "INSERT INTO crm.t VALUES ()")
	d.AwaitValue(next, "SELECT COUNT(*) FROM crm.t", "1")
	assert.Equal(t, "0", d.Value(next, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'private'"))
	d.Await("only the old channel is left to remove", func(p api.Product) bool {
		return e2e.Settled(p) && strings.Contains(p.Summary.Do.Text, "still has channel crm") &&
			!strings.Contains(p.Summary.Do.Text, "START REPLICA")
	})

	d.SQL(next, append(strings.Split(remove, "; "), "DROP DATABASE crm")...)
	d.Do(d.Master.Renew)
	d.Recovers()
}

// spare starts the server that is in no inventory, empty.
func (d *deployment) spare() *testenv.Server {
	d.T.Helper()
	s := d.Chain.At(testenv.Spare)
	d.Do(s.Renew)
	return s
}

// outsideReplica receives from now on and applies nothing. That is enough to acknowledge.
func (d *deployment) outsideReplica(source *testenv.Server, acks bool) *testenv.Server {
	d.T.Helper()
	s := d.spare()
	d.SQL(s, "SET GLOBAL gtid_purged = '"+d.Value(source, "SELECT @@gtid_executed")+"'")
	d.Do(func(ctx context.Context) error { return s.Follow(ctx, source, acks) })
	d.SQL(s, "STOP REPLICA SQL_THREAD")
	d.AwaitValue(s, e2e.ReceiverState, "ON")
	return s
}
