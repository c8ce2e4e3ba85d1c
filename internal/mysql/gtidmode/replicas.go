package gtidmode

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Replica is a server that replicates from the master, directly or through others.
type Replica struct {
	// Name is its short host name, or empty. Host is where its connection to its source comes from.
	Name, Host, Port string
	// UUID is its server_uuid, and Source that of its source. Source is empty for a direct replica.
	UUID, Source string
	// Version is empty if the server does not answer.
	Version string
	// Disconnected is true if it has replicated from its source since that started, and does not now. Its port is a guess then.
	Disconnected bool
	// Encrypted is true if its connection to its source has TLS.
	Encrypted bool
	// State is nil without a login. Why then says what has failed.
	State *State
	Why   string
}

// State is what a login shows of a replica.
type State struct {
	// Stopped is true unless its receiver and its applier run.
	Stopped bool
	// Writable is true unless it has read_only.
	Writable bool
	Delay    time.Duration
	// Filters are its replication filters, and Channels its named channels. Each is a list for a person, or empty.
	Filters, Channels string
	// LogsStatements is true if it cannot apply row events, for its binlog_format is STATEMENT.
	LogsStatements bool
	// VerifiesCA is true if one of its links verifies the source's certificate.
	VerifiesCA bool
	Executed   gtidset.Set
}

// MayVerify reports whether the replica might refuse its source if that gets a certificate from another CA.
func (r Replica) MayVerify() bool {
	if r.State != nil {
		return r.State.VerifiesCA
	}
	return r.Encrypted
}

// Addr is host:port.
func (r Replica) Addr() string { return net.JoinHostPort(r.Host, r.Port) }

// String names the replica for a person.
func (r Replica) String() string {
	if r.Name == "" || r.Name == r.Host {
		return r.Addr()
	}
	return fmt.Sprintf("%s (%s)", r.Name, r.Addr())
}

// IsAmong reports whether one of names is the replica's name, host or address.
func (r Replica) IsAmong(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return name != "" && (name == r.Name || name == r.Host || name == r.Addr()) })
}

// Without returns the replicas but for the named ones, and those that replicate through them. A source must precede its replicas.
func Without(all []Replica, names []string) (kept []Replica) {
	for _, r := range all {
		if !r.IsAmong(names) && (r.Source == "" || slices.ContainsFunc(kept, func(source Replica) bool { return source.UUID == r.Source })) {
			kept = append(kept, r)
		}
	}
	return kept
}

// Finder finds the replicas of a master.
type Finder struct {
	Master Server
	// Reader reads performance_schema at a replica, and Lister has REPLICATION SLAVE. Both arrive there by replication.
	Reader, Lister conn.Account
	// Without names the replicas to leave alone.
	Without []string
	// Patience is how long the accounts may take to arrive. Waits is told for which replica.
	Patience time.Duration
	Waits    func(string)
	// Reconnect is for how long a server must have run before Look believes that it knows its replicas.
	Reconnect time.Duration
}

// Found is the result of a search.
type Found struct {
	// Replicas has each source before its replicas.
	Replicas []Replica
	// Readers are the hosts that read a binary log and are no replicas, as mysqlbinlog does.
	Readers []string
	// Away are the hosts that have done so since their source started, and do not now.
	Away []string
}

// Direct returns the master's own replicas, without a login there.
func (f Finder) Direct(ctx context.Context) (found Found, err error) {
	err = f.addReplicasOf(ctx, &found, "", f.Master, f.Master)
	return found, err
}

// Find returns the replicas of any depth. It logs in at each one that is connected, as soon as the accounts have arrived there.
func (f Finder) Find(ctx context.Context) (Found, error) {
	found, err := f.Direct(ctx)
	for giveUp := time.Now().Add(f.Patience); err == nil; err = ctx.Err() {
		var pending []string
		for i := 0; i < len(found.Replicas); i++ { // the list grows
			r := found.Replicas[i]
			if r.State != nil || r.Disconnected || r.Version == "" {
				continue
			}
			if err := f.examine(ctx, &found, i); err != nil {
				found.Replicas[i].Why, pending = err.Error(), append(pending, r.String())
			}
		}
		if len(pending) == 0 || time.Now().After(giveUp) {
			break
		}
		f.Waits(fmt.Sprintf("the account %s has not reached %s yet", f.Reader.User, strings.Join(pending, ", ")))
		retry.Sleep(ctx, time.Second)
	}
	found.Replicas = Without(withoutMoved(found.Replicas), f.Without)   // a login may have told a name
	found.Away = slices.DeleteFunc(found.Away, func(host string) bool { // it has another source by now
		return slices.Contains(found.Readers, host) || slices.ContainsFunc(found.Replicas, func(r Replica) bool { return r.Host == host })
	})
	return found, cmp.Or(err, ctx.Err())
}

// withoutMoved drops the disconnected replicas that have another source by now, or are listed twice.
func withoutMoved(all []Replica) (kept []Replica) {
	for i, r := range all {
		connected := slices.ContainsFunc(all, func(other Replica) bool { return other.Host == r.Host && !other.Disconnected })
		if !r.Disconnected || !connected && !slices.ContainsFunc(all[:i], func(other Replica) bool { return other.Host == r.Host }) {
			kept = append(kept, r)
		}
	}
	return kept
}

const stateSQL = `SELECT @@server_uuid, @@hostname,
 (SELECT COUNT(*) FROM performance_schema.replication_connection_status JOIN performance_schema.replication_applier_status a
  USING (CHANNEL_NAME) WHERE CHANNEL_NAME = '' AND THREAD_ID IS NOT NULL AND a.SERVICE_STATE = 'ON'),
 (SELECT MAX(DESIRED_DELAY) FROM performance_schema.replication_applier_configuration),
 (SELECT GROUP_CONCAT(LOWER(FILTER_NAME), ' = ', FILTER_RULE SEPARATOR '; ') FROM performance_schema.replication_applier_filters
  WHERE FILTER_RULE <> ''),
 (SELECT GROUP_CONCAT(CHANNEL_NAME) FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME <> ''),
 @@log_bin AND @@log_replica_updates AND @@GLOBAL.binlog_format = 'STATEMENT', @@GLOBAL.gtid_executed, @@version, @@read_only,
 EXISTS (` + conn.VerifyingLinksSQL + `)`

// examine logs in at the replica with index i, and adds its own replicas.
func (f Finder) examine(ctx context.Context, found *Found, i int) error {
	r := found.Replicas[i]
	reader := remote{r.Addr(), f.Reader}
	row, err := firstRow(ctx, reader, stateSQL)
	if err != nil {
		return err
	}
	if row[0] != r.UUID {
		return errors.New("another server answers there")
	}
	seconds, _ := strconv.Atoi(row[3]) // NULL without a link
	state := State{Stopped: row[2] == "0", Delay: time.Duration(seconds) * time.Second, Filters: row[4], Channels: row[5],
		LogsStatements: row[6] == "1", Writable: row[9] == "0", VerifiesCA: row[10] == "1"}
	if state.Executed, err = gtidset.Parse(row[7]); err != nil {
		return err
	}
	if err := f.awaitReplicas(ctx, reader, r.String()); err != nil {
		return err
	}
	if err := f.addReplicasOf(ctx, found, r.UUID, reader, remote{r.Addr(), f.Lister}); err != nil {
		return err
	}
	r.Name, r.Version, r.State, r.Why = shortName(row[1]), row[8], &state, ""
	found.Replicas[i] = r
	return nil
}

// clientsSQL lists the hosts that read the binary log, each with the UUID that it has told. The third column is 1 if its library is
// not that of a server: programs on go-mysql register as replicas do. The fourth is 1 for a connection with TLS.
const clientsSQL = `SELECT t.PROCESSLIST_HOST, IFNULL((SELECT MAX(CONVERT(v.VARIABLE_VALUE USING utf8mb4))
  FROM performance_schema.user_variables_by_thread v
  WHERE v.THREAD_ID = t.THREAD_ID AND v.VARIABLE_NAME IN ('slave_uuid', 'replica_uuid')), ''),
 EXISTS (SELECT 1 FROM performance_schema.session_connect_attrs a
  WHERE a.PROCESSLIST_ID = t.PROCESSLIST_ID AND a.ATTR_NAME = '_client_name' AND a.ATTR_VALUE NOT LIKE 'lib%'),
 t.CONNECTION_TYPE <=> 'SSL/TLS'
 FROM performance_schema.threads t WHERE t.PROCESSLIST_COMMAND LIKE 'Binlog Dump%' ORDER BY 1, 2`

// registeredSQL lists the hosts that have registered as a replica since the server's start. Nothing else shows one whose receiver is
// stopped.
const registeredSQL = `SELECT HOST, @@port FROM performance_schema.events_statements_summary_by_host_by_event_name
 WHERE EVENT_NAME LIKE 'statement/com/Register %' AND COUNT_STAR > 0 AND HOST NOT IN ('localhost', '127.0.0.1', '::1') ORDER BY 1`

// formerReadersSQL lists the hosts that have ended a reading of the binary log since the server's start. One of less than a second was a
// person's look at it.
const formerReadersSQL = `SELECT DISTINCT HOST FROM performance_schema.events_statements_summary_by_host_by_event_name
 WHERE EVENT_NAME LIKE 'statement/com/Binlog Dump%' AND MAX_TIMER_WAIT >= 1e12 AND HOST IS NOT NULL ORDER BY 1`

// addReplicasOf adds the replicas of the server with the UUID source. It adds none after an error.
func (f Finder) addReplicasOf(ctx context.Context, found *Found, source string, reader, lister Server) error {
	clients, err := reader.Query(ctx, clientsSQL)
	if err != nil {
		return err
	}
	formerly, err := reader.Query(ctx, registeredSQL)
	if err != nil {
		return err
	}
	formerReaders, err := reader.Query(ctx, formerReadersSQL)
	if err != nil {
		return err
	}
	registered, err := lister.Query(ctx, "SHOW REPLICAS") // its last columns are Port, Source_Id and Replica_UUID
	if err != nil {
		return err
	}
	var replicas []Replica
	for _, client := range clients {
		host, uuid, isProgram := client[0], client[1], client[2] == "1"
		isKnown := func(r Replica) bool { return r.UUID == uuid }
		switch at := slices.IndexFunc(registered, func(row []string) bool { return row[len(row)-1] == uuid }); {
		case at < 0:
			found.Readers = append(found.Readers, host)
		case uuid == "" || isProgram: // its registration is not that of a replica that has stopped
			found.Readers = append(found.Readers, host)
			formerly = slices.DeleteFunc(formerly, isOfHost(host))
		case !slices.ContainsFunc(slices.Concat(found.Replicas, replicas), isKnown):
			replicas = append(replicas, Replica{Host: host, Port: registered[at][len(registered[at])-3], UUID: uuid, Encrypted: client[3] == "1"})
		}
	}
	for _, row := range formerly {
		if !slices.ContainsFunc(replicas, func(r Replica) bool { return r.Host == row[0] }) {
			replicas = append(replicas, Replica{Host: row[0], Port: row[1], Disconnected: true})
		}
	}
	for _, row := range formerReaders {
		host := row[0]
		isListed := slices.ContainsFunc(slices.Concat(clients, formerly), isOfHost(host))
		if !isListed && !(Replica{Name: nameOf(ctx, host), Host: host}).IsAmong(f.Without) {
			found.Away = append(found.Away, host)
		}
	}
	for _, r := range replicas {
		if r.Source, r.Name = source, nameOf(ctx, r.Host); r.IsAmong(f.Without) {
			continue
		}
		if r.Version, err = greetingVersion(ctx, r.Addr()); err != nil {
			r.Why = err.Error()
		}
		found.Replicas = append(found.Replicas, r)
	}
	return nil
}

func isOfHost(host string) func(row []string) bool {
	return func(row []string) bool { return row[0] == host }
}

// nameOf returns the short name of a host or an address, or "" if it has none.
func nameOf(ctx context.Context, host string) string {
	if _, err := netip.ParseAddr(host); err != nil {
		return shortName(host)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	names, _ := net.DefaultResolver.LookupAddr(ctx, host) // the address will do
	return shortName(cmp.Or(names...))
}

func shortName(host string) string {
	name, _, _ := strings.Cut(host, ".")
	return name
}

// greetingVersion returns the version that a server tells each client before the login.
func greetingVersion(ctx context.Context, addr string) (string, error) {
	link, err := dial.Dialer{Timeout: loginTimeout}.DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer link.Close()
	_ = link.SetDeadline(time.Now().Add(loginTimeout)) // the read fails too then
	const headerSize, protocol, errorPacket = 4, 10, 0xff
	greeting := bufio.NewReader(link)
	head, err := greeting.Peek(headerSize + 1)
	switch {
	case err != nil:
		return "", err
	case head[headerSize] == errorPacket: // it lets this host in only once it has an account for it
		return unknownVersion, nil
	case head[headerSize] != protocol:
		return "", errors.New("no MySQL server answers there")
	}
	_, _ = greeting.Discard(headerSize + 1) // they are buffered
	version, err := greeting.ReadSlice(0)
	return strings.TrimSuffix(string(version), "\x00"), err
}

// unknownVersion is the Version of a server that answers, and refuses this host.
const unknownVersion = "unknown"

// IsUnsupported reports whether the replica has told a version that failoverd cannot work with.
func (r Replica) IsUnsupported() bool {
	return r.Version != "" && r.Version != unknownVersion && !mysqlversion.Supported(r.Version)
}

// LookUser is the account of Finder.Look.
const LookUser = "failoverd_look"

// Look is Find before failoverd has accounts. It creates one with this password, which only reads, and drops it again. It creates none if
// no replica answers, or if one is so old that the statement might stop it.
func (f Finder) Look(ctx context.Context, password string) (found Found, err error) {
	if err := f.awaitMastersReplicas(ctx); err != nil {
		return found, err
	}
	found, err = f.Direct(ctx)
	answers := func(r Replica) bool { return r.Version != "" && !r.Disconnected }
	if err != nil || !slices.ContainsFunc(found.Replicas, answers) || slices.ContainsFunc(found.Replicas, Replica.IsUnsupported) {
		return found, err
	}
	f.Reader = conn.Account{User: LookUser, Password: password}
	f.Lister = f.Reader
	who := conn.Grantee(f.Reader)
	defer func() { err = errors.Join(err, exec(context.WithoutCancel(ctx), f.Master, "DROP USER IF EXISTS "+who)) }()
	if err := exec(ctx, f.Master, "DROP USER IF EXISTS "+who, // a kill may have left it, and so it expires
		"CREATE USER "+who+conn.IdentifiedBy(password)+" PASSWORD EXPIRE INTERVAL 1 DAY",
		"GRANT SELECT ON performance_schema.* TO "+who, "GRANT REPLICATION SLAVE ON *.* TO "+who); err != nil {
		return found, errors.New(sqltext.WithoutSecrets(err.Error()))
	}
	return f.Find(ctx)
}
