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
)

func TestUnknownSemiSyncReplicaMakesTheProductUnprotectedUntilFixed(t *testing.T) {
	d := shared(t)
	outsider := d.outsideReplica(d.master, true)

	d.await("the product is not protected", unprotected)
	status := d.statusPrints(string(topology.RuleUnknownAcker))

	assert.Contains(t, status, outsider.Host)
	remedy := regexp.MustCompile(`SET PERSIST [^.]+`).FindString(status)
	require.NotEmpty(t, remedy)
	d.sql(outsider, strings.Split(remedy, "; ")...)
	d.await("the chain is healthy", healthy)
	d.recovers()
}

func TestIsolatedMasterWithAnUnknownSemiSyncReplicaLosesNoWrite(t *testing.T) {
	testenv.Long(t)
	d := shared(t)
	outsider := d.outsideReplica(d.master, true)
	d.writesFlowFor(5 * time.Second)

	d.isolate(d.master, outsider.Name)

	d.await("failoverd has decided", d.decided)
	d.writesFlow()
	d.nothingIsLost()
	d.statusPrints(outsider.Host)
	require.NoError(t, d.Chain.HealAll())
	d.await("the master answers again", func(p api.Product) bool { return p.Verdict.Rule == topology.RuleUnknownAcker })
	d.recovers()
}

// It may hold a commit that the chain takes back, and its GTIDs will not show that. Its owner has to be told.
func TestUnmanagedReplicaIsReportedBeforeAndAfterFailover(t *testing.T) {
	d := shared(t)
	outsider := d.outsideReplica(d.master, false)
	d.statusPrints(outsider.Host)
	d.await("the chain is healthy all the same", healthy)

	d.master.Kill()
	d.failsOver()

	history, err := d.try("history", d.Product, "-n", "10")
	require.NoError(t, err)
	assert.Contains(t, history, outsider.Host)
	d.recovers()
}

func TestSwitchoverIsRefusedIfTheMasterHasAnExternalChannel(t *testing.T) {
	for name, channel := range map[string]string{"named": "feed", "unnamed": ""} {
		t.Run(name, func(t *testing.T) {
			if channel == "" {
				testenv.Long(t)
			}
			d := shared(t)
			source, account, forChannel := d.spare(), testenv.Accounts.Replication, " FOR CHANNEL '"+channel+"'"
			d.sql(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE "+name, "CREATE TABLE "+name+".t (id SERIAL)")
			d.sql(d.master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
				"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1%s",
				source.Host, source.Port, account.User, account.Password, forChannel), "START REPLICA"+forChannel)
			d.awaitValue(d.slave, "SELECT COUNT(*) FROM "+name+".t", "0")

			d.refuses("channel", "switchover", d.Product, "--yes")

			d.statusPrints("channel")
			d.sql(source, "INSERT INTO "+name+".t VALUES ()")
			d.awaitValue(d.slave, "SELECT COUNT(*) FROM "+name+".t", "1")
			d.sql(d.master, "STOP REPLICA"+forChannel, "RESET REPLICA ALL"+forChannel, "DROP DATABASE "+name)
			d.recovers()
		})
	}
}

func TestSuggestedSQLAttachesTheDefaultExternalChannel(t *testing.T) {
	d := shared(t)
	source, account := d.spare(), testenv.Accounts.Replication
	d.sql(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE erp", "CREATE TABLE erp.t (id SERIAL)")
	d.sql(d.master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
		"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1",
		source.Host, source.Port, account.User, account.Password), "START REPLICA")
	d.awaitValue(d.slave, "SELECT COUNT(*) FROM erp.t", "0")
	d.setOwnDelay("1") // the probe that brings this into the journal brings the channel too

	d.master.Kill()
	next := d.failsOver()
	left := "the default channel from " + source.Addr() + " was left behind"
	d.statusPrints(left)
	d.sql(source, "INSERT INTO erp.t VALUES ()") // the old master may get it when it starts
	d.do(d.master.Start)
	d.await("the old master is judged", func(p api.Product) bool {
		return p.Open == nil && !slices.ContainsFunc(p.Servers, func(s api.Server) bool { return s.Standing == topology.Out })
	})

	status := d.statusPrints(left)
	attach := regexp.MustCompile(`CHANGE REPLICATION SOURCE[^"]+`).FindString(status)
	d.sql(next, strings.Split(strings.Replace(attach, "<password>", account.Password, 1), "; ")...)
	d.awaitValue(next, "SELECT COUNT(*) FROM erp.t", "1")
	if remove := regexp.MustCompile(`STOP REPLICA FOR CHANNEL ''[^"]+`).FindString(status); remove != "" { // else its rejoin was faster
		d.sql(d.master, strings.Split(remove, "; ")...)
	}
	d.await("the task has ended", func(p api.Product) bool { return settled(p) && !strings.Contains(p.Summary.Do.Text, "CHANNEL") })
	d.sql(source, "INSERT INTO erp.t VALUES ()")
	d.awaitValue(d.slave, "SELECT COUNT(*) FROM erp.t", "2")
	d.await("the old master is back", healthy)

	d.sql(next, "STOP REPLICA", "RESET REPLICA ALL", "DROP DATABASE erp")
	d.recovers()
}

func TestSuggestedSQLAttachesANamedExternalChannel(t *testing.T) {
	d := shared(t)
	source, account := d.spare(), testenv.Accounts.Replication
	const forChannel, remove = " FOR CHANNEL 'crm'", "STOP REPLICA FOR CHANNEL 'crm'; RESET REPLICA ALL FOR CHANNEL 'crm'"
	d.sql(source, "SET GLOBAL read_only = OFF", "CREATE DATABASE crm", "CREATE TABLE crm.t (id SERIAL)")
	d.sql(d.master, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_PORT = %d, SOURCE_USER = '%s', "+
		"SOURCE_PASSWORD = '%s', SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1%s",
		source.Host, source.Port, account.User, account.Password, forChannel),
		"CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ('crm.private%')"+forChannel, "START REPLICA"+forChannel)
	d.awaitValue(d.slave, "SELECT COUNT(*) FROM crm.t", "0")
	d.setOwnDelay("1") // the probe that brings this into the journal brings the channel too

	d.master.Kill()
	next := d.failsOver()
	d.restartWatchers() // none of them has seen the old master

	status := d.statusPrints("channel crm from " + source.Addr() + " was left behind")
	assert.NotContains(t, status, "PASSWORD = '"+account.Password)
	assert.Contains(t, status, remove)
	attach := regexp.MustCompile(`CHANGE REPLICATION SOURCE[^"]+`).FindString(status)
	d.sql(next, strings.Split(strings.Replace(attach, "<password>", account.Password, 1), "; ")...)
	d.sql(source, "CREATE TABLE crm.private (id SERIAL)", "INSERT INTO crm.t VALUES ()")
	d.awaitValue(next, "SELECT COUNT(*) FROM crm.t", "1")
	assert.Equal(t, "0", d.value(next, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_NAME = 'private'"))
	d.await("only the old channel is left to remove", func(p api.Product) bool {
		return settled(p) && strings.Contains(p.Summary.Do.Text, "still has channel crm") &&
			!strings.Contains(p.Summary.Do.Text, "START REPLICA")
	})

	d.sql(next, append(strings.Split(remove, "; "), "DROP DATABASE crm")...)
	d.do(d.master.Renew)
	d.recovers()
}

// spare starts the server that is in no inventory, empty.
func (d *deployment) spare() *testenv.Server {
	d.t.Helper()
	s := d.Chain.At(testenv.Spare)
	d.do(s.Renew)
	return s
}

// outsideReplica receives from now on and applies nothing. That is enough to acknowledge.
func (d *deployment) outsideReplica(source *testenv.Server, acks bool) *testenv.Server {
	d.t.Helper()
	s := d.spare()
	d.sql(s, "SET GLOBAL gtid_purged = '"+d.value(source, "SELECT @@gtid_executed")+"'")
	d.do(func(ctx context.Context) error { return s.Follow(ctx, source, acks) })
	d.sql(s, "STOP REPLICA SQL_THREAD")
	d.awaitValue(s, receiverState, "ON")
	return s
}
