package doctor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// planRepair returns the change that makes a server meet the requirement, or the reason why a person must do it. No change makes writes
// wait or fail, or touches the relay log of an acker.
func planRepair(requirement string, e serverState) (c sqlChange, reason string) {
	r := topology.RequirementNamed(requirement).Repair
	switch r.Kind {
	case topology.Persist:
		return sqlChange{statements: []string{"SET PERSIST " + r.Variable + " = " + r.Value}, note: r.Note}, ""
	case topology.PersistWithApplierStopped:
		return withApplierStopped(e, r)
	case topology.PersistForNextStart:
		return persistForNextStart(e, r)
	case topology.KeepRelayLog:
		return keepRelayLog(e)
	case topology.ShortenNetTimeout:
		return shortenTimeout(e)
	case topology.ShortenHeartbeat:
		return shortenHeartbeat(e)
	case topology.MakeLossless:
		return makeLossless(e)
	case topology.CreateHeartbeatTable:
		return makeHeartbeatTable(e)
	}
	return sqlChange{}, cmp.Or(r.Note, "only a person can tell what is right")
}

// persistForNextStart returns the change that sets r's variable for the next start of mysqld, or the reason why doctor cannot do that. It
// keeps the running value, because changing that could make the master read-only or stop an acker from acknowledging.
func persistForNextStart(e serverState, r topology.Repair) (sqlChange, string) {
	assignment := e.Facts.Spell(r.Variable) + " = " + r.Value
	switch {
	case e.mayPersistOnly:
		return sqlChange{statements: []string{"SET PERSIST_ONLY " + assignment}}, ""
	case e.Boot[r.Variable].Now == r.Value:
		return sqlChange{statements: []string{"SET PERSIST " + assignment}}, ""
	}
	return sqlChange{}, "the control account lacks PERSIST_RO_VARIABLES_ADMIN, and SET PERSIST would change it now too"
}

// withApplierStopped returns the change that sets r's variable while the applier is stopped, or the reason why it cannot. MySQL refuses to
// set some variables while the applier runs (errors 3017 and 3747).
func withApplierStopped(e serverState, r topology.Repair) (sqlChange, string) {
	statement := "SET PERSIST " + r.Variable + " = " + r.Value
	if r.UntilRestart {
		statement = "SET GLOBAL " + r.Variable + " = " + r.Value
	}
	switch {
	case e.Facts.Link == nil, e.Facts.Link.SQL == topology.Off:
		return sqlChange{statements: []string{statement}, note: r.Note}, ""
	case e.isOrMayBeAcker():
		return sqlChange{}, "the applier would have to be stopped, and the server acknowledges commits"
	}
	return sqlChange{statements: []string{mysql.StopApplierSQL, statement}, finally: []string{mysql.StartApplierSQL}, note: r.Note}, ""
}

// keepRelayLog returns the change that persists relay_log_recovery = OFF, so that restarts keep the relay log, or a reason to refuse.
func keepRelayLog(e serverState) (sqlChange, string) {
	if !e.mayPersistOnly {
		return sqlChange{}, "it needs my.cnf and a restart, for the control account lacks PERSIST_RO_VARIABLES_ADMIN"
	}
	return sqlChange{statements: []string{"SET PERSIST_ONLY relay_log_recovery = OFF"}}, ""
}

// replicaNetTimeout is the value of replica_net_timeout that doctor sets.
const replicaNetTimeout = 4 * time.Second

// shortenTimeout returns the change that lowers replica_net_timeout, or a reason to refuse: heartbeats would be too rare for the new value.
func shortenTimeout(e serverState) (sqlChange, string) {
	if link := e.Facts.Link; link != nil && link.Heartbeat.Std() > replicaNetTimeout/2 {
		if _, reason := shortenHeartbeat(e); reason != "" {
			return sqlChange{}, fmt.Sprintf("with a heartbeat of %s an idle link would break all the time: that comes first", link.Heartbeat)
		}
	}
	return sqlChange{statements: []string{"SET PERSIST replica_net_timeout = 4"}, note: "it takes effect when the receiver connects next"}, ""
}

// isOrMayBeAcker reports whether the chain wants the server as an acker, or the server has replica semi-sync switched on.
func (e serverState) isOrMayBeAcker() bool { return e.place.acks || e.Facts.ReplicaSemiSync }

// ackerRefusal is the reason given for refusing a fix that would stop an acker's receiver.
const ackerRefusal = "the server acknowledges, or may in a moment, and commits would wait meanwhile"

// shortenHeartbeat returns the change that shortens the replication heartbeat, or the reason why it cannot.
// The change briefly stops the receiver. The applier must be running, or MySQL would discard the relay log.
func shortenHeartbeat(e serverState) (sqlChange, string) {
	link := e.Facts.Link
	switch {
	case link == nil:
		return sqlChange{}, "there is no link any more"
	case e.isOrMayBeAcker():
		return sqlChange{}, ackerRefusal
	case link.SQL != topology.On:
		return sqlChange{}, "the applier does not run, so that the relay log would be thrown away"
	case link.IO == topology.Off:
		return sqlChange{statements: []string{mysql.HeartbeatPeriodSQL}}, ""
	}
	return sqlChange{statements: []string{mysql.StopReceiverSQL, mysql.HeartbeatPeriodSQL}, finally: []string{mysql.StartReceiverSQL}}, ""
}

// makeLossless returns the change that keeps semi-sync from falling back to async, or a reason to refuse: commits would block at once.
// A busy master always has commits that wait, so what counts is whether they are acknowledged.
func makeLossless(e serverState) (sqlChange, string) {
	const next = `. "failoverd status" says what the ackers lack; then run this command again`
	switch s := e.Facts.Source; {
	case s.Clients < max(s.Acks, 1):
		return sqlChange{}, fmt.Sprintf("commits would wait at once: %d replicas acknowledge, and a commit needs %d", s.Clients,
			max(s.Acks, 1)) + next
	case s.Waiting > 0 && !e.acknowledged:
		return sqlChange{}, "commits would wait without end: some wait now, and none was seen to be acknowledged" + next
	}
	return sqlChange{statements: []string{e.Facts.Spell(mysql.LosslessSQL)}}, ""
}

// makeHeartbeatTable returns the change that creates the table that the watchers' test writes go to. The string is the reason if doctor
// cannot do so: it needs a writable master, and privileges that "failoverd grants" does not give.
func makeHeartbeatTable(e serverState) (sqlChange, string) {
	switch {
	case e.place.chain.Standby():
		return sqlChange{}, "a standby commits nothing: root runs the statements of the repair at the master of the peer"
	case !e.place.isMaster:
		return sqlChange{}, "the table comes from the master by replication"
	case !e.Facts.Open():
		return sqlChange{}, "the master is not writable"
	case !e.mayCreateHeartbeat:
		return sqlChange{}, "the control account may not create the table: root runs the statements of the repair"
	case !conn.NoSuchTable(e.heartbeat): // MySQL says that only to an account that may use the table
		return sqlChange{}, "the probe account may not write the table: root runs the statements of the repair"
	}
	return sqlChange{statements: mysql.CreateHeartbeatSQL}, ""
}
