package gtidmode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Switch switches a master and its replicas to GTIDs. Each setting is persisted, so that a restart with the old my.cnf undoes nothing.
type Switch struct {
	Master Server
	// Name is the master's.
	Name string
	// Replicas has each source before its replicas. Control is an account at them that may change settings and links.
	Replicas []Replica
	Control  conn.Account
	// Origin, if not empty, is a GTID that all servers get for the data that is older than GTIDs. Nobody else can then become a replica by
	// the binary log alone.
	Origin string
	// Patience ends a wait in which nothing moves. Waits is told what is waited for.
	Patience time.Duration
	Waits    func(string)
}

// Step is one part of the procedure. It is safe to repeat until the next one has begun.
type Step struct {
	Text string
	Do   func(Switch, context.Context) error
}

// Steps is the procedure. Without replicas it can also be repeated from its beginning.
var Steps = []Step{
	{"set enforce_gtid_consistency = ON at all servers", Switch.enforceConsistency},
	{"set gtid_mode = OFF_PERMISSIVE at all servers", func(s Switch, ctx context.Context) error { return s.raise(ctx, "OFF_PERMISSIVE") }},
	{"set gtid_mode = ON_PERMISSIVE at all servers", func(s Switch, ctx context.Context) error { return s.raise(ctx, "ON_PERMISSIVE") }},
	{"wait until each replica has applied all transactions without a GTID", Switch.catchUp},
	{"set gtid_mode = ON at all servers", Switch.finishModes},
	{"let each replica catch up again, and give its link SOURCE_AUTO_POSITION = 1", Switch.autoPosition},
}

// Run takes all steps.
func (s Switch) Run(ctx context.Context) error {
	for _, step := range Steps {
		if err := step.Do(s, ctx); err != nil {
			return err
		}
	}
	return nil
}

// member is the master or a replica. The master's uuid is empty, as in Replica.Source.
type member struct {
	Server
	name, uuid, source string
}

// members returns the master, and then the replicas.
func (s Switch) members() []member {
	all := []member{{Server: s.Master, name: s.Name}}
	for _, r := range s.Replicas {
		all = append(all, member{remote{r.Addr(), s.Control}, r.String(), r.UUID, r.Source})
	}
	return all
}

// await repeats try until it returns nil. An error is a reason to wait too: MySQL refuses to set gtid_mode while somebody runs SHOW
// REPLICA STATUS, and a server may be restarting. Another text of the error counts as progress.
func (s Switch) await(ctx context.Context, m member, try func() error) error {
	var last string
	for since := time.Now(); ; {
		err := try()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case err.Error() != last:
			last, since = err.Error(), time.Now()
		case time.Since(since) >= s.Patience:
			return fmt.Errorf("no progress at %s for %s: %w", m.name, s.Patience, err)
		}
		s.Waits(m.name + ": " + last)
		retry.Sleep(ctx, 200*time.Millisecond)
	}
}

// atEach awaits do at the members, one after the other.
func (s Switch) atEach(ctx context.Context, members []member, do func(member) error) error {
	for _, m := range members {
		if err := s.await(ctx, m, func() error { return do(m) }); err != nil {
			return err
		}
	}
	return nil
}

func (s Switch) enforceConsistency(ctx context.Context) error {
	return s.atEach(ctx, s.members(), func(m member) error { return exec(ctx, m, "SET PERSIST enforce_gtid_consistency = ON") })
}

// modes are the values of gtid_mode in the order in which a running server must pass them.
var modes = []string{"OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"}

// raise sets gtid_mode at each server that has not gone beyond it.
func (s Switch) raise(ctx context.Context, mode string) error {
	return s.atEach(ctx, s.members(), func(m member) error {
		now, err := firstRow(ctx, m, "SELECT @@GLOBAL.gtid_mode")
		if err != nil || slices.Index(modes, now[0]) > slices.Index(modes, mode) {
			return err
		}
		return exec(ctx, m, "SET PERSIST gtid_mode = "+mode)
	})
}

// finishModes marks the origin, and sets gtid_mode = ON. That begins a new binary log file at each server.
func (s Switch) finishModes(ctx context.Context) error {
	if s.Origin != "" {
		if err := s.atEach(ctx, s.members(), func(m member) error {
			has, err := firstRow(ctx, m, "SELECT GTID_SUBSET("+sqltext.String(s.Origin)+", @@GLOBAL.gtid_executed)")
			if err != nil || has[0] == "1" {
				return err
			}
			return exec(ctx, m, "SET GLOBAL gtid_purged = "+sqltext.String("+"+s.Origin))
		}); err != nil {
			return err
		}
	}
	return s.raise(ctx, "ON")
}

// logEnd is how far a source's binary log went.
type logEnd struct{ file, position, executed string }

// catchUp waits until each replica has applied what the master has logged by now, and all that any source has logged without a GTID. It
// goes by file and position, for those transactions leave no other trace.
func (s Switch) catchUp(ctx context.Context) error {
	ends := map[string]logEnd{}
	return s.atEach(ctx, s.members(), func(m member) (err error) {
		if m.uuid != "" {
			if err := hasApplied(ctx, m, ends[m.source]); err != nil {
				return err
			}
		}
		ongoing, err := firstRow(ctx, m, "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'")
		if err != nil {
			return err
		}
		if ongoing[1] != "0" {
			return errors.New("transactions that began without a GTID have not ended: SHOW PROCESSLIST names them")
		}
		if slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Source == m.uuid }) {
			ends[m.uuid], err = readLogEnd(ctx, m)
		}
		return err
	})
}

func readLogEnd(ctx context.Context, source Server) (logEnd, error) {
	row, err := firstRow(ctx, source, "SELECT @@version, REPLACE(@@GLOBAL.gtid_executed, CHAR(10), '')")
	if err != nil {
		return logEnd{}, err
	}
	status, err := firstRow(ctx, source, conn.BinaryLogStatusSQL(mysqlversion.Parse(row[0])))
	if err != nil {
		return logEnd{}, err
	}
	return logEnd{status[0], status[1], row[1]}, nil
}

// hasApplied returns an error that says how far the replica is, unless it has applied its source's log up to end.
func hasApplied(ctx context.Context, replica Server, end logEnd) error {
	rows, err := replica.Query(ctx, fmt.Sprintf("SELECT SOURCE_POS_WAIT(%s, %s, 1, '')", sqltext.String(end.file), end.position),
		"SELECT GTID_SUBTRACT("+sqltext.String(end.executed)+", @@GLOBAL.gtid_executed)",
		"SELECT Master_log_name, Master_log_pos FROM mysql.slave_relay_log_info WHERE Channel_name = ''")
	switch {
	case err != nil:
		return err
	case rows[0][0] == "" || len(rows) < 3:
		return errors.New("its applier is stopped: run START REPLICA there")
	case rows[0][0] == "-1":
		return fmt.Errorf("it has applied its source's log to %s:%s, and must reach %s:%s", rows[2][0], rows[2][1], end.file, end.position)
	case rows[1][0] != "":
		return fmt.Errorf("it lacks the GTIDs %s of its source", rows[1][0])
	}
	return nil
}

// autoPosition changes the links. The replicas catch up first: a source sends by GTIDs from the beginning of a file, and refuses a file
// that has transactions without a GTID. Afterwards any server can be the source of any other.
func (s Switch) autoPosition(ctx context.Context) error {
	replicas := s.members()[1:]
	if err := s.atEach(ctx, replicas, func(m member) error { return exec(ctx, m, "START REPLICA") }); err != nil { // after a kill below
		return err
	}
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	return s.atEach(ctx, replicas, func(m member) error {
		link, err := firstRow(ctx, m, `SELECT AUTO_POSITION, SERVICE_STATE, LAST_ERROR_MESSAGE FROM performance_schema.replication_connection_status
			JOIN performance_schema.replication_connection_configuration USING (CHANNEL_NAME) WHERE CHANNEL_NAME = ''`)
		switch {
		case err != nil:
			return err
		case link[0] != "1":
			// The applier stops first, for that may take long, and commits may wait for the receiver. Ctrl-C leaves neither stopped.
			lasting := context.WithoutCancel(ctx)
			err := exec(lasting, m, "STOP REPLICA SQL_THREAD", "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1")
			if err := errors.Join(err, exec(lasting, m, "START REPLICA")); err != nil {
				return err
			}
			return errors.New("it connects to its source again")
		case link[1] != "ON":
			return fmt.Errorf("it is not connected to its source. %s", link[2])
		}
		return nil
	})
}
