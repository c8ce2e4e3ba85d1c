package mysql

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// probedVariables lists the global variables that each status probe reads into Facts.Settings.
var probedVariables = []variable{
	{name: "binlog_group_commit_sync_no_delay_count"}, {name: "binlog_group_commit_sync_delay"}, // in this order: see commitDelaySQL
	{name: "binlog_error_action"}, {name: "binlog_format"}, {name: "binlog_row_metadata"}, {name: "clone_valid_donor_list"},
	{name: "enforce_gtid_consistency"}, {name: "innodb_native_foreign_keys", flag: true, since: 90600},
	{name: "event_scheduler"}, {name: "gtid_mode"}, {name: "innodb_flush_log_at_trx_commit"}, {name: "log_bin", flag: true},
	{name: "log_replica_updates", flag: true}, {name: "max_connect_errors"}, {name: "performance_schema", flag: true},
	{name: "relay_log_recovery", flag: true}, {name: "replica_exec_mode"}, {name: "replica_net_timeout"},
	{name: "replica_parallel_workers"}, {name: "replica_preserve_commit_order", flag: true}, {name: "replica_skip_errors"},
	{name: "report_host"}, {name: "report_port"},
	{name: "rpl_semi_sync_replica_enabled", flag: true}, {name: "rpl_semi_sync_source_enabled", flag: true},
	{name: "rpl_semi_sync_source_timeout"},
	{name: "rpl_semi_sync_source_wait_for_replica_count"}, {name: "rpl_semi_sync_source_wait_no_replica", flag: true},
	{name: "rpl_semi_sync_source_wait_point"}, {name: "sync_binlog"}, {name: "sync_relay_log"},
}

// variable is a global variable of the server.
type variable struct {
	name string
	flag bool // the variable is boolean: it shows as ON or OFF, but is 1 or 0 in an expression
	// since is the first version that has the variable, as in a version comment. It is 0 if all have it.
	since int
}

// settingsByName and settingsByTable are SQL expressions that read the probed variables. The first halves the cost of a status probe,
// but fails if a variable does not exist, as with a missing plugin. The second scans all of performance_schema.global_variables.
var settingsByName, settingsByTable = settingsExpressions()

// settingsExpressions returns two SQL expressions that read the probed variables as JSON: through @@GLOBAL, and from performance_schema.
func settingsExpressions() (byName, byTable string) {
	var values, names []string
	newer := ""
	for _, v := range probedVariables {
		names = append(names, "'"+v.name+"'")
		if old := conn.OldSemiSyncNames(v.name); old != v.name {
			names = append(names, "'"+old+"'")
		}
		value := fmt.Sprintf("'%s', CONCAT(COALESCE(@@GLOBAL.%[1]s, ''))", v.name)
		if v.flag {
			value = fmt.Sprintf("'%s', IF(@@GLOBAL.%[1]s, 'ON', 'OFF')", v.name)
		}
		if v.since > 0 {
			newer += fmt.Sprintf(" /*!%d , %s */", v.since, value)
		} else {
			values = append(values, value)
		}
	}
	return "JSON_OBJECT(" + strings.Join(values, ", ") + newer + ")", fmt.Sprintf(settingsSQL, strings.Join(names, ","))
}

// disabledEvent is a scheduled event that is not enabled.
type disabledEvent struct {
	name, status string
	ours         bool // the event originated on this server, and did not arrive by replication
}

// UnmarshalJSON parses an array of name, status and origin, as disabledEventsSQL returns it.
func (e *disabledEvent) UnmarshalJSON(text []byte) error {
	var ours int
	if err := json.Unmarshal(text, &[]any{&e.name, &e.status, &ours}); err != nil {
		return err
	}
	e.ours = ours == 1
	return nil
}

// queryDisabledEvents records in f the scheduled events that are not enabled.
func queryDisabledEvents(ctx context.Context, cn querier, f *topology.Facts) error {
	return readRow(ctx, cn, disabledEventsSQL, func(r *rowScanner) error { return parseDisabledEvents(f, r.bytes(), r.flag()) })
}

// parseDisabledEvents parses text, a JSON list of scheduled events, and counts in f those that replication has disabled. If visible (the
// account may see events) is true, it also lists those that an operator disabled.
func parseDisabledEvents(f *topology.Facts, text []byte, visible bool) error {
	if visible {
		f.DisabledEvents = []string{}
	}
	if len(text) == 0 {
		return nil
	}
	var events []disabledEvent
	if err := json.Unmarshal(text, &events); err != nil {
		return fmt.Errorf("events: %w", err)
	}
	for _, e := range events {
		onReplica := strings.HasSuffix(e.status, "SIDE_DISABLED")
		switch {
		case onReplica && !e.ours:
			f.AsleepEvents++
		case visible && (onReplica || e.status == "DISABLED"):
			f.DisabledEvents = append(f.DisabledEvents, e.name)
		}
	}
	return nil
}

// neverHeard is reported as the time since the last contact, for a replication link that is not connected and has never heard from its
// source. It exceeds every policy limit.
const neverHeard = 24 * time.Hour

// statusVariables are the MySQL status variables that the status query (factsSQL) reads. Those of a missing plugin are empty.
type statusVariables struct {
	Uptime      string `json:"uptime"`
	Connections string `json:"threads_connected"`
	Running     string `json:"threads_running"`
	On          string `json:"rpl_semi_sync_source_status"`        // "ON" if source semi-sync is active
	Clients     string `json:"rpl_semi_sync_source_clients"`       // the number of ackers
	Waiting     string `json:"rpl_semi_sync_source_wait_sessions"` // the number of commits that wait for an acknowledgement
	Replica     string `json:"rpl_semi_sync_replica_status"`       // "ON" if the receiver connected with semi-sync
	Slave       string `json:"rpl_semi_sync_slave_status"`         // the same, of the old plugin

	Passed   int64 `json:"rpl_semi_sync_source_yes_tx,string"`
	Waited   int64 `json:"rpl_semi_sync_source_tx_waits,string"`
	Requests int64 `json:"rpl_semi_sync_source_net_waits,string"`
	OffTimes int64 `json:"rpl_semi_sync_source_no_times,string"`
	Unacked  int64 `json:"rpl_semi_sync_source_no_tx,string"`
}

// scanFacts parses a row of the status query (factsSQL) into f. It leaves the last column (whether a transaction is being received) to the
// caller.
func (g *factsQuery) scanFacts(r *rowScanner, f *topology.Facts) (err error) {
	f.UUID, f.Version, f.ServerID = r.text(), r.text(), uint32(r.integer())
	f.ReadOnly, f.SuperReadOnly, f.Offline = r.flag(), r.flag(), r.flag()
	if f.Executed, err = gtidset.Parse(r.text()); err != nil {
		return fmt.Errorf("gtid_executed: %w", err)
	}
	if f.Purged, err = gtidset.Parse(r.text()); err != nil {
		return fmt.Errorf("gtid_purged: %w", err)
	}
	if err := g.scanSettings(r.bytes(), f); err != nil {
		return fmt.Errorf("settings: %w", err)
	}
	var status statusVariables
	if err := unmarshalAggregate(r.bytes(), &status); err != nil {
		return fmt.Errorf("status: %w", err)
	}
	uptime, _ := strconv.Atoi(status.Uptime)
	f.Uptime = topology.Duration(time.Duration(uptime) * time.Second)
	f.Source.On = status.On == "ON"
	f.Source.Clients, _ = strconv.Atoi(status.Clients)
	f.Source.Waiting, _ = strconv.Atoi(status.Waiting)
	f.AckCounts = topology.AckCounts{Passed: status.Passed, Waited: status.Waited, Requests: status.Requests,
		Fallbacks: status.OffTimes + status.Unacked}
	f.Running, _ = strconv.Atoi(status.Running)
	connections, _ := strconv.ParseInt(status.Connections, 10, 64)
	f.ConnectionsFull = connections >= r.integer()

	host, port := r.text(), r.integer()
	link := &topology.Link{SourceUUID: r.text(), IO: topology.ThreadState(r.text()), SQL: topology.ThreadState(r.text())}
	link.Silence, link.Signs = topology.Duration(sourceSilence(link.IO, r.number(), r.number())), r.text()
	received := r.text()
	link.AutoPosition, link.Heartbeat = r.flag(), topology.Duration(r.number().Float64*float64(time.Second))
	link.TLS = topology.LinkTLS{On: r.flag(), Verify: r.flag(), CA: r.text(), Cert: r.text(), Key: r.text(), Optional: r.flag()}
	link.UntriedTLS = !link.TLS.On && !link.TLS.Optional && link.IO == topology.On && link.SQL == topology.On
	link.SemiSyncInactive = f.ReplicaSemiSync && link.IO == topology.On && (status.Replica == "OFF" || status.Slave == "OFF")
	link.SemiSyncLingers = !f.ReplicaSemiSync && link.IO == topology.On && (status.Replica == "ON" || status.Slave == "ON")
	receiverError := r.integer()
	link.IOError, link.Drift = formatReplicaError(receiverError, r.text()), g.replication.Drift(link.TLS, receiverError)
	applierError := r.integer()
	link.SQLError, link.Torn = formatReplicaError(applierError, r.text()), slices.Contains(relayLogReadErrors, applierError)
	link.NoPlugin = applierError == conn.CodePluginNotLoaded
	f.HangingCommits, f.TableWaits = int(r.integer()), topology.TableWaits{All: int(r.integer()), Reads: int(r.integer())}
	f.LoginsHeldBy, f.WritesHeldBy = r.text(), r.text()
	delay, parked := splitSourceDelay(time.Duration(r.integer()) * time.Second)
	if link.Delay = topology.Duration(delay); parked {
		link.SQL, link.UntriedTLS = topology.Off, false
	}
	behind := r.number() // NULL while no transaction is being applied
	link.Behind, link.Idle = topology.Duration(time.Duration(max(behind.Float64, 0))*time.Microsecond),
		link.IO == topology.Off && !behind.Valid
	if f.Clone, err = parseCloneStatus(r.bytes(), f.Executed); err != nil {
		return err
	}
	if f.Replicas, err = g.replicas.get(r.bytes(), parseReplicas); err != nil {
		return err
	}
	if err := scanFilters(r, f); err != nil {
		return err
	}
	f.Process = processIdentity(r.integer(), r.integer(), status.Uptime)
	if host == "" {
		return nil
	}
	if f.Clone != nil && f.Clone.Emptied {
		received = "" // still shown, but of no use without the data it belongs to
	}
	if link.Received, err = gtidset.Parse(received); err != nil {
		return fmt.Errorf("received set: %w", err)
	}
	link.SourceAddr, f.Link = net.JoinHostPort(host, strconv.FormatInt(port, 10)), link
	return nil
}

// processIdentity identifies one run of mysqld by its process ID and start time. The start time is now minus uptime. MySQL derives Uptime
// from the same clock, so the result stays the same even if that clock jumps or Uptime is negative.
func processIdentity(pid, now int64, uptime string) string {
	seconds, err := strconv.ParseUint(uptime, 10, 64)
	if negative, wrong := strconv.ParseInt(uptime, 10, 64); err != nil && wrong == nil {
		seconds = uint64(negative)
	}
	return strconv.FormatInt(pid, 10) + "@" + strconv.FormatInt(now-int64(seconds), 10)
}

// sourceSilence returns the time since the last heartbeat or transaction from the source. heartbeat and queued are their ages in
// microseconds, and io is the receiver's state. A connected link that has not had its first heartbeat yet counts as just heard.
func sourceSilence(io topology.ThreadState, heartbeat, queued sql.NullFloat64) time.Duration {
	age := math.Inf(1)
	for _, a := range []sql.NullFloat64{heartbeat, queued} {
		if a.Valid {
			age = min(age, max(a.Float64, 0))
		}
	}
	if math.IsInf(age, 1) {
		if io == topology.On {
			return 0
		}
		return neverHeard
	}
	return time.Duration(age * float64(time.Microsecond))
}

// relayLogReadErrors are the errors of an applier that cannot read its relay log. After a power loss the log may end in half an event
// (ER_REPLICA_RELAY_LOG_READ_FAILURE), or before the applier's position (ER_REPLICA_FATAL_ERROR). Each has a second number in the error
// log.
var relayLogReadErrors = append([]int64{1594, 13121, 1593, 13117}, relayLogOpenErrors...)

// relayLogOpenErrors say that the server could not open its relay log when it started, as when files are missing
// (ER_REPLICA_AM_INIT_REPOSITORY, ER_RELAY_LOG_INIT). Neither thread starts before RESET REPLICA.
var relayLogOpenErrors = []int64{1872, 13124, 1380}

// formatReplicaError formats the error of a replication thread without passwords or row values. It returns "" for number 0.
func formatReplicaError(number int64, message string) string {
	if number == 0 {
		return ""
	}
	return fmt.Sprintf("error %d: %s", number, sqltext.ApplierErrorWithoutSecrets(int(number), message))
}

// unmarshalAggregate parses the result of JSON_OBJECTAGG or JSON_ARRAYAGG. NULL, which means no rows, changes nothing.
func unmarshalAggregate(text []byte, into any) error {
	if len(text) == 0 {
		return nil
	}
	return jsonv2.Unmarshal(text, into, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
}
