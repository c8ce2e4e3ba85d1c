package mysql

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Clone replaces the server's data with a copy of the donor's. It implements reach.Server. CLONE INSTANCE FROM runs on its own session,
// which is released once the old data is gone. The server continues with the copy when its client leaves, but KILL of the session ends it
// and leaves the server empty, so KillOlderSessions spares it. Clone returns nil once the old data is gone, or when dropping it takes
// longer than twice Config.Timeout. An error before the drop means that the data is unchanged.
//
// The server must be read-only. CLONE is refused under super_read_only, so only read_only keeps clients out until the old data is gone.
// Then super_read_only is set again and the replication link is removed, because a server whose clone failed would otherwise resume
// replication without any data at its next start. The applier is stopped first: with a partial transaction, whose rest is lost with its
// source, it would keep locks on the tables that are to be dropped. Such an applier takes a minute to stop, and Clone returns ErrUnderway
// meanwhile. Offline mode, a running receiver and the semi-sync plugins do not matter.
//
// When the copy is complete, the server restarts by itself: its connections break, and for some seconds it refuses connections. Without a
// supervisor it shuts down (error 3707) and is complete when it is started. It keeps its own UUID, my.cnf and persisted variables, so it is
// read-only and has semi-sync off. It has the donor's gtid_executed, gtid_purged and accounts, and the donor's link, which it follows at
// once. That is harmless, since the donor's source is in the chain, and failoverd later replaces the link.
func (s *Server) Clone(ctx context.Context, donor topology.Server) error {
	login := func(ctx context.Context) Account { return s.replicaLogin(ctx, donor.Addr()) }
	return s.clone(ctx, cloneDonor{donor, s.cfg.Replication.TLS || s.cfg.Replication.CA != "", s.cfg.Replication.CA, login})
}

// cloneDonor is a server to clone, and how to log in there.
type cloneDonor struct {
	topology.Server
	needsTLS bool
	ca       string
	login    func(context.Context) Account
}

func (s *Server) clone(ctx context.Context, donor cloneDonor) error {
	op := "clone from " + donor.Name
	account := s.cfg.Replication.Account
	if account.User == "" {
		return fmt.Errorf("%s: no replication account is configured", op)
	}
	if ip, err := netip.ParseAddr(donor.Host); err == nil && ip.Is6() {
		return fmt.Errorf("%s: CLONE INSTANCE takes no IPv6 address such as %s: give the server's name in the inventory", op, donor.Host)
	}
	donor, err := s.secureClone(ctx, op, donor)
	if err != nil {
		return err
	}
	applies, err := s.stopApplier(ctx, op)
	if err != nil {
		return err
	}
	touched := false
	err = s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		facts, err := readRecipient(ctx, cn)
		switch {
		case err != nil:
			return err
		case facts.Clone != nil && facts.Clone.State == topology.CloneInProgress:
			if !facts.SuperReadOnly {
				_, err = advanceClone(ctx, cn, facts.Clone)
			}
			return err
		case facts.Open():
			return errors.New("the server is writable, so its data is not replaced: if it is not the master, " +
				"run SET GLOBAL super_read_only = ON there")
		}
		if err := s.checkXA(ctx, cn); err != nil {
			return err
		}
		touched = true
		return s.prepareClone(ctx, cn, facts, donor)
	})
	switch {
	case !touched && err != nil && applies:
		return errors.Join(err, s.StartApplier(ctx))
	case !touched:
		return err
	case err != nil && errors.Is(err, topology.ErrUnreachable):
		return err // the next attempt, or a restart, closes it
	case err != nil:
		return errors.Join(err, s.undoClone(ctx, applies))
	}
	return s.startClone(ctx, op, donor, applies)
}

// secureClone returns the donor with the CA by which this server verifies it. CLONE checks no name. Without a CA, the watcher verifies the
// donor in the server's place. A clone that is under way needs neither.
func (s *Server) secureClone(ctx context.Context, op string, donor cloneDonor) (cloneDonor, error) {
	verifier := s.cfg.Account.Verifier()
	if donor.ca != "" || verifier == nil || !verifier.Requires(donor.Addr()) {
		return donor, nil
	}
	donor.needsTLS = true
	facts, err := s.Status(ctx)
	if err != nil || (facts.Clone != nil && facts.Clone.State == topology.CloneInProgress) {
		return donor, err
	}
	if err := s.verifyForServer(ctx, donor.Addr()); err != nil {
		return donor, fmt.Errorf("%s: %w", op, err)
	}
	err = s.withReadSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		means, err := s.meansToVerify(ctx, cn, donor.Addr())
		if files := means.certainFiles(); len(files) > 0 {
			donor.ca = files[0]
		}
		return err
	})
	return donor, err
}

// stopApplier stops the SQL thread before a clone, and reports whether it was running. op is the prefix of errors.
func (s *Server) stopApplier(ctx context.Context, op string) (ran bool, err error) {
	facts, err := s.Status(ctx)
	if err != nil || facts.Link == nil || facts.Link.SQL != topology.On || facts.Open() {
		return false, err
	}
	err = s.withWriteSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := killPartialTransaction(ctx, cn); err != nil {
			return err
		}
		return exec(ctx, cn, StopApplierSQL)
	})
	if err == nil || ctx.Err() != nil || !errors.Is(err, topology.ErrUnreachable) {
		return true, err
	}
	if facts, look := s.Status(ctx); look != nil || facts.Link == nil || facts.Link.SQL != topology.On {
		return true, look
	}
	return true, fmt.Errorf("%s: the applier is still stopping: %w", op, topology.ErrUnderway)
}

// undoClone makes the server read-only again after a failed clone, and restarts its applier if applies (the applier ran before) is set. If
// the old data is already gone, it removes the replication link instead of restarting the applier.
func (s *Server) undoClone(ctx context.Context, applies bool) error {
	return s.withWriteSession(ctx, "undo clone", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		facts, err := readRecipient(ctx, cn)
		switch {
		case err != nil:
			return err
		case facts.Clone != nil && facts.Clone.Emptied:
			return fenceEmptiedServer(ctx, cn)
		}
		if err := exec(ctx, cn, closeSQL); err != nil || !applies {
			return err
		}
		return exec(ctx, cn, StartApplierSQL)
	})
}

// prepareClone lifts super_read_only, installs the clone plugin if it is missing, and sets the donor and the rate limits. facts is the
// server's status.
func (s *Server) prepareClone(ctx context.Context, cn *sql.Conn, facts topology.Facts, donor cloneDonor) error {
	if err := exec(ctx, cn, halfOpenSQL); err != nil {
		return err
	}
	if _, installed := facts.Settings["clone_valid_donor_list"]; !installed {
		if err := exec(ctx, cn, installClonePluginSQL); err != nil {
			return fmt.Errorf("%w: the plugin is missing; as root, while super_read_only is off: %s", err, installClonePluginSQL)
		}
	}
	_, err := cn.ExecContext(ctx, cloneSettingsSQL, donor.Addr(), s.cfg.CloneDataRate, s.cfg.CloneNetworkRate, donor.ca)
	return err
}

// startClone starts CLONE INSTANCE in the background, and waits until the old data is dropped or the timeout passes. op is the prefix of
// errors. applies means that the applier ran before, and is to be restarted if the clone is refused.
func (s *Server) startClone(ctx context.Context, op string, donor cloneDonor, applies bool) error {
	db := sql.OpenDB(s.sessions) // of the pool's connections none is held for hours
	db.SetMaxOpenConns(1)
	connecting, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	cn, err := db.Conn(connecting)
	if err == nil {
		_, err = cn.ExecContext(connecting, cloneSessionSQL)
	}
	if err != nil {
		db.Close()
		return errors.Join(conn.WrapError(op, err), s.undoClone(ctx, applies))
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended, begun := make(chan error, 1), make(chan error, 1)
	s.clones.Go(func() {
		defer db.Close()
		defer cn.Close()
		statement := cloneSQL
		if donor.needsTLS {
			statement += cloneTLS
		}
		account := donor.login(running)
		_, err := cn.ExecContext(running, statement, account.User, donor.Host, donor.Port, account.Password)
		ended <- err
	})
	s.clones.Go(func() {
		defer stop()
		begun <- s.monitorClone(running, ended, applies)
	})
	bound := time.NewTimer(2 * s.cfg.Timeout)
	defer bound.Stop()
	select {
	case err := <-begun:
		if conn.ErrorNumber(err) == conn.CodeTooManyClones {
			return fmt.Errorf("%s: the server is the donor of another clone: %w", op, topology.ErrNotYet)
		}
		if conn.ErrorNumber(err) == conn.CodeClonePlugin {
			err = fmt.Errorf("%w Install the package with that plugin's library at this server, or run UNINSTALL PLUGIN at %s", err, donor.Name)
		}
		return conn.WrapError(op, err, s.cfg.secrets()...)
	case <-bound.C:
		return nil // it is still dropping the old data
	case <-ctx.Done():
		return conn.WrapError(op, ctx.Err())
	}
}

// monitorClone polls a running clone until the old data is dropped and the server is read-only again. ended delivers the result of CLONE
// INSTANCE. If the clone is refused, monitorClone returns its error, and restarts the applier if applies (it ran before) is set.
func (s *Server) monitorClone(ctx context.Context, ended <-chan error, applies bool) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-s.closing:
			return nil // the server goes on with it
		case err := <-ended:
			if err == nil || conn.ErrorNumber(err) == conn.CodeNotSupervised {
				return nil // it restarts, or shuts down, with the new data
			}
			if undo := s.undoClone(ctx, applies); undo != nil && !errors.Is(undo, topology.ErrUnreachable) {
				err = errors.Join(err, undo)
			}
			return err
		case <-tick.C:
		}
		sealed := false
		err := s.withWriteSession(ctx, "seal", s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
			facts, err := ReadFacts(ctx, cn)
			if err == nil {
				sealed, err = advanceClone(ctx, cn, facts.Clone) // an earlier one until the statement runs
			}
			return err
		})
		if sealed && err == nil {
			return nil
		}
	}
}

// advanceClone ends the sessions and prepared XA transactions that keep clone c from dropping the old data. After the drop it sets
// super_read_only and removes the replication link, and sealed is true. Setting super_read_only earlier would abort DROP DATA halfway.
func advanceClone(ctx context.Context, cn *sql.Conn, c *topology.Clone) (sealed bool, err error) {
	switch {
	case c == nil || c.State != topology.CloneInProgress || !c.Emptied:
		return false, nil
	case c.Stage != cloneDropStage:
		return true, fenceEmptiedServer(ctx, cn)
	}
	blockers, _ := conn.Column[uint64](ctx, cn, dropBlockersSQL) // without them the clone waits until they end
	for _, id := range blockers {
		_ = killIfExists(ctx, cn, killSQL, id)
	}
	if err := rollBackXA(ctx, cn); conn.ErrorNumber(err) == 0 {
		return false, err
	}
	return false, nil // the account may not list them, or another call was first; CLONE reports a lock that stays
}

// fenceEmptiedServer sets super_read_only and removes the replication link of a server whose data a clone has dropped.
func fenceEmptiedServer(ctx context.Context, cn *sql.Conn) error {
	for _, statement := range []string{closeSQL, resetReplicaSQL} {
		if err := exec(ctx, cn, statement); err != nil && conn.ErrorNumber(err) != conn.CodeReplicaNotConfigured {
			return err
		}
	}
	return nil
}

// cloneStages lists the stages of a clone in order (MySQL manual, "The clone_progress Table").
var cloneStages = []string{cloneDropStage, "FILE COPY", "PAGE COPY", "REDO COPY", "FILE SYNC", "RESTART", "RECOVERY"}

// cloneDropStage is the stage of a MySQL clone in which the recipient's own data is removed.
const cloneDropStage = "DROP DATA"

// cloneStage is one row of performance_schema.clone_progress.
type cloneStage struct {
	name, state string
	percent     *int64 // the stage's progress; nil if it is unknown
}

// parseCloneStatus parses text, the JSON rows about the server's latest clone. executed is its gtid_executed. It returns nil if the server
// has received no clone.
func parseCloneStatus(text []byte, executed gtidset.Set) (*topology.Clone, error) {
	var rows []json.RawMessage
	if len(text) == 0 {
		return nil, nil
	}
	if err := json.Unmarshal(text, &rows); err != nil {
		return nil, fmt.Errorf("clone status: %w", err)
	}
	var c topology.Clone
	var number int64
	var stages []cloneStage
	for _, row := range rows {
		var stage cloneStage
		if err := json.Unmarshal(row, &[]any{&c.State, &c.Source, &c.Begun, &number, &c.Error, &stage.name, &stage.state,
			&stage.percent}); err != nil {
			return nil, fmt.Errorf("clone status: %w", err)
		}
		if stage.name != "" {
			stages = append(stages, stage)
		}
	}
	slices.SortStableFunc(stages, func(a, b cloneStage) int {
		return slices.Index(cloneStages, a.name) - slices.Index(cloneStages, b.name)
	})
	c.Error = formatReplicaError(number, c.Error)
	deriveCloneState(&c, number, stages, executed)
	return &c, nil
}

// deriveCloneState sets the real state and stage of c, and whether the old data is gone. number is the clone's MySQL error number. A server
// that crashed during a clone shows "In Progress" indefinitely, with an error and a failed stage. One that was refused for super_read_only
// shows a failed DROP DATA and has its data. An attempt that does not reach its donor has no stages and hides an earlier one that emptied
// the server; an empty gtid_executed (executed) reveals the loss.
func deriveCloneState(c *topology.Clone, number int64, stages []cloneStage, executed gtidset.Set) {
	const notStarted = "Not Started"
	dropping := false
	for _, stage := range stages {
		if stage.state == notStarted {
			continue
		}
		if c.Stage = stage.name; stage.percent != nil {
			c.Stage = fmt.Sprintf("%s %d%%", stage.name, min(*stage.percent, 100))
		}
		dropping = dropping || stage.name == cloneDropStage && (stage.state != topology.CloneFailed || number != conn.CodeReadOnly)
	}
	hasFailed := slices.ContainsFunc(stages, func(s cloneStage) bool { return s.state == topology.CloneFailed })
	if c.State == topology.CloneInProgress && (number != 0 || hasFailed) {
		c.State = topology.CloneFailed
	}
	switch c.State {
	case topology.CloneCompleted:
		c.Stage = ""
	case topology.CloneInProgress:
		c.Emptied = c.Stage != ""
		// A torn row (see confirmClone) can give a later stage the state of the first. It cannot invent a completed one.
		if c.Emptied && !slices.ContainsFunc(stages, func(s cloneStage) bool { return s.state == topology.CloneCompleted }) {
			c.Stage = cloneDropStage
		}
	case topology.CloneFailed:
		c.Emptied = dropping || executed.Empty()
	}
	c.Error = strings.TrimSpace(c.Error)
}

// startupSQL tells how this run of mysqld began. InnoDB reads doublewrite files only at its start, and only those that it finds there.
// MY-010229 is "Starting XA crash recovery", which no setting suppresses. The table also has earlier runs, until the error log is rotated.
// With log_timestamps = SYSTEM their rows get a wrong time, so then only what follows the last start (MY-010116) counts.
// The table is empty if the log goes only to syslog. 8.0.22. Privilege: SELECT on performance_schema.
const startupSQL = `SELECT @@GLOBAL.innodb_doublewrite IN ('0', 'OFF', 'FALSE') OR EXISTS (SELECT 1
  FROM performance_schema.file_summary_by_event_name
  WHERE EVENT_NAME = 'wait/io/file/innodb/innodb_dblwr_file' AND COUNT_READ = 0 AND COUNT_MISC > 0),
 COUNT(*) > 0, CONCAT(MAX(IF(ERROR_CODE = 'MY-010229' AND (@@GLOBAL.log_timestamps = 'UTC' OR
  LOGGED > ALL (SELECT LOGGED FROM performance_schema.error_log WHERE ERROR_CODE = 'MY-010116')), LOGGED, NULL)))
FROM performance_schema.error_log`

// startup is what startupSQL has said of one run of mysqld.
type startup struct {
	process        string
	newDoublewrite bool
	logged         bool   // the error log can be read
	crashed        string // the time of its latest crash recovery, or ""
}

// readStartup completes a finished clone in f with how the server has started since. It asks once for each run of mysqld.
func (g *factsQuery) readStartup(ctx context.Context, cn querier, f *topology.Facts) error {
	if f.Clone == nil || f.Clone.State != topology.CloneCompleted || f.Clone.Begun == "" {
		return nil
	}
	s := g.startup.Load()
	if s == nil || s.process != f.Process {
		s = &startup{process: f.Process}
		err := readRow(ctx, cn, startupSQL, func(r *rowScanner) error {
			s.newDoublewrite, s.logged, s.crashed = r.flag(), r.flag(), r.text()
			return nil
		})
		if err != nil && conn.ErrorNumber(err) != conn.CodeTableDenied {
			return err
		}
		g.startup.Store(s)
	}
	f.Clone.NewDoublewrite = s.newDoublewrite
	switch {
	case !s.logged && !s.newDoublewrite: // any start may have followed a crash
		f.Clone.Crashed = f.Process
	case s.crashed > f.Clone.Begun:
		f.Clone.Crashed = s.crashed
	}
	return nil
}
