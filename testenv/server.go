package testenv

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/mysql/doublewrite"
)

// Server is one mysqld of a chain. Its methods may be called from several goroutines.
type Server struct {
	Name string
	Zone string
	Seat string // the seat it had when the chain was made
	Host string // the address others, replicas included, reach it by
	Port int

	Socket   string
	Dir      string // holds my.cnf, error.log and data
	ErrorLog string
	// Disk holds the data directory, nil unless Options.Disks.
	Disk *Disk
	// Before runs before each Start, as a unit's ExecStartPre does. An error keeps the server from starting.
	Before func(ctx context.Context) error
	// WithoutDropIn lets a clone keep the old doublewrite files.
	WithoutDropIn atomic.Bool

	config serverConfig
	enter  func() error
	db     *sql.DB

	started atomic.Int64 // see StartedAt

	mu   sync.Mutex
	proc *process
}

// Install is the MySQL that the server runs.
func (s *Server) Install() Install { return s.config.install }

// Addr is Host:Port, the server's address in an inventory.
func (s *Server) Addr() string { return net.JoinHostPort(s.Host, strconv.Itoa(s.Port)) }

// DB is root over the unix socket, which no cut and no offline_mode keeps out. It stays usable over restarts.
func (s *Server) DB() *sql.DB { return s.db }

// Exec runs one statement as root, in the words of the server's version.
func (s *Server) Exec(ctx context.Context, statement string, args ...any) error {
	if _, err := s.db.ExecContext(ctx, s.config.install.Words(statement), args...); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	return nil
}

// ExecAll runs statements as Exec does, and stops at the first error.
func (s *Server) ExecAll(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if err := s.Exec(ctx, statement); err != nil {
			return fmt.Errorf("%.200s: %w", statement, err)
		}
	}
	return nil
}

// Start starts the server and waits until it answers. It boots read-only and with semi-sync off; replication
// goes on from where it was.
func (s *Server) Start(ctx context.Context) error {
	s.started.Store(time.Now().UnixNano())
	if s.Before != nil && !s.Running() {
		if err := s.Before(ctx); err != nil {
			return fmt.Errorf("%s: before its start: %w", s.Name, err)
		}
	}
	p, err := s.launch()
	if err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	if err := awaitReady(ctx, s.db, p, s.ErrorLog); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	return nil
}

// StartedAt is when Start was last called: what is done before the process begins takes time too.
func (s *Server) StartedAt() time.Time { return time.Unix(0, s.started.Load()) }

func (s *Server) launch() (*process, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.proc != nil && s.proc.running() {
		return nil, errors.New("already running")
	}
	// A killed mysqld leaves its process ID there, and the next one refuses to start if any process or thread has that ID by now.
	if err := os.Remove(s.Socket + ".lock"); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	p, err := startProcess(processSpec{
		path:    s.config.install.Mysqld,
		args:    []string{"--defaults-file=" + filepath.Join(s.Dir, "my.cnf")},
		log:     s.ErrorLog,
		enter:   s.enter,
		between: s.beforeRestart,
	})
	if err == nil {
		s.proc = p
	}
	return p, err
}

// beforeRestart does what the drop-in does between the two runs of a clone or a RESTART: all of it with Before, and else what needs no
// watcher. mysqld starts whatever comes of it.
func (s *Server) beforeRestart() {
	switch data := filepath.Join(s.Dir, "data"); {
	case s.WithoutDropIn.Load():
	case s.Before != nil:
		_ = s.Before(context.Background())
	default:
		_, _ = doublewrite.RemoveOld(data, data)
	}
}

// Kill ends the server with SIGKILL and returns when it is gone.
func (s *Server) Kill() {
	if p := s.process(); p != nil {
		p.kill()
	}
}

// CutPower ends the server as the loss of its host's power does: what it had not synced is gone. It needs Options.Disks.
func (s *Server) CutPower(ctx context.Context) error {
	if s.Disk == nil {
		return fmt.Errorf("%s has no disk of its own", s.Name)
	}
	_ = s.Freeze() // so that it answers nobody with errors of its disk; it may not run at all
	return s.Disk.CutPower(ctx, s.Kill)
}

// Stop shuts the server down cleanly, thawing it first if it is frozen. One that cannot be closed, since commits wait
// for acknowledgements, is killed: a clean shutdown would acknowledge them.
func (s *Server) Stop(ctx context.Context) error {
	p := s.process()
	if p == nil || !p.running() {
		return nil
	}
	p.signal(syscall.SIGCONT)
	if !s.closed(ctx) {
		p.kill()
		return nil
	}
	if err := p.terminate(ctx); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	return nil
}

// closed closes the server for writes, which succeeds only when no commit waits.
func (s *Server) closed(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return false
	}
	defer conn.Close()
	for _, statement := range []string{
		"SET SESSION lock_wait_timeout = 1", "SET GLOBAL super_read_only = ON", "SET GLOBAL offline_mode = NOT @@GLOBAL.super_read_only",
		"SET SESSION lock_wait_timeout = 3", "SET GLOBAL super_read_only = ON",
	} {
		_, err = conn.ExecContext(ctx, statement)
	}
	return err == nil
}

// Restart is Stop and Start.
func (s *Server) Restart(ctx context.Context) error {
	if err := s.Stop(ctx); err != nil {
		return err
	}
	return s.Start(ctx)
}

// Upgrade stops the server and starts another MySQL on its data, as an upgrade of the packages does.
func (s *Server) Upgrade(ctx context.Context, to Install) error {
	if err := s.Stop(ctx); err != nil {
		return err
	}
	s.config.install = to
	if err := os.WriteFile(filepath.Join(s.Dir, "my.cnf"), []byte(s.config.text()), 0o644); err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	return s.Start(ctx)
}

// Configure writes my.cnf as it was made, with these lines at its end. They count from the next start.
func (s *Server) Configure(lines ...string) error {
	return os.WriteFile(filepath.Join(s.Dir, "my.cnf"), []byte(s.config.text()+strings.Join(lines, "\n")+"\n"), 0o644)
}

// Freeze stops the server with SIGSTOP: its kernel still completes TCP connects, but nothing answers.
func (s *Server) Freeze() error {
	if err := s.signal(syscall.SIGSTOP); err != nil {
		return err
	}
	// The signal takes effect when the kernel gets to it: on a busy machine the
	// server may answer for a moment longer.
	for deadline := time.Now().Add(2 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.PID()))
		if err != nil || strings.Contains(string(stat), ") T ") {
			break // or there is no such thing here
		}
	}
	return nil
}

// Thaw ends a Freeze.
func (s *Server) Thaw() error { return s.signal(syscall.SIGCONT) }

// Running says whether a process exists, frozen or not.
func (s *Server) Running() bool { p := s.process(); return p != nil && p.running() }

// Died says that the server ended without Kill or Stop.
func (s *Server) Died() bool { p := s.process(); return p != nil && p.died() }

// Ended says that the server was ended by Kill or Stop, and not started since.
func (s *Server) Ended() bool { p := s.process(); return p != nil && p.gone() && !p.died() }

// PID is 0 when the server does not run.
func (s *Server) PID() int {
	if p := s.process(); p != nil {
		return p.processID()
	}
	return 0
}

func (s *Server) process() *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.proc
}

func (s *Server) signal(sig syscall.Signal) error {
	if p := s.process(); p == nil || !p.signal(sig) {
		return fmt.Errorf("%s: not running", s.Name)
	}
	return nil
}

// prepare copies the template and writes my.cnf.
func (s *Server) prepare(template string) error {
	if held, err := os.ReadDir(filepath.Join(s.Dir, "data")); err == nil && (s.Disk == nil || len(held) > 0) {
		return fmt.Errorf("%s: %s holds a data directory already", s.Name, s.Dir)
	}
	if err := copyTree(template, filepath.Join(s.Dir, "data")); err != nil {
		return fmt.Errorf("%s: copy template: %w", s.Name, err)
	}
	if s.Disk != nil { // a freeze syncs everything: an installation is older than any power loss
		if err := errors.Join(s.Disk.Freeze(), s.Disk.Thaw()); err != nil {
			return err
		}
	}
	for name, text := range map[string]string{"my.cnf": s.config.text(), "start.sql": eachStart} {
		if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o644); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	db, err := openRoot(s.Socket, s.config.session)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	s.db = db
	return nil
}

// close kills the server and forgets its connections.
func (s *Server) close() {
	if s.Disk != nil {
		_ = s.Disk.Thaw() // a process that waits for a frozen disk cannot be killed; Chain.Close reports it
	}
	s.Kill()
	if s.db != nil {
		s.db.Close()
	}
}

func openRoot(socket string, session map[string]string, options ...mysql.Option) (*sql.DB, error) {
	config := mysql.NewConfig()
	if err := config.Apply(options...); err != nil {
		return nil, err
	}
	config.User, config.Net, config.Addr = "root", "unix", socket
	config.Timeout = 5 * time.Second
	config.Params = session
	config.InterpolateParams = true
	config.ParseTime = true
	config.Logger = &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// awaitReady polls until the server answers a query, p ended, or ctx did.
func awaitReady(ctx context.Context, db *sql.DB, p *process, errorLog string) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := db.PingContext(attempt)
		cancel()
		if err == nil {
			return nil
		}
		select {
		case <-p.done:
			return errors.Join(fmt.Errorf("%w: %s", ErrEnded, whyOf(errorLog)), p.failure)
		case <-ctx.Done():
			return fmt.Errorf("not answering: %w: %w", context.Cause(ctx), err)
		case <-tick.C:
		}
	}
}

// ErrEnded says that mysqld ended instead of serving. The text has what its error log says of that.
var ErrEnded = errors.New("mysqld ended while starting")

// whyOf is what an error log says of a server's end: the latest errors, the lines before an abort and the signal, or else its last lines.
func whyOf(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	var grave []string
	lines := slices.Collect(strings.Lines(string(text)))
	for i, line := range lines {
		beforeAbort := strings.Contains(strings.Join(lines[i:min(i+3, len(lines))], ""), "] Aborting")
		if beforeAbort || strings.Contains(line, "[ERROR]") || strings.Contains(line, "ssertion") || strings.Contains(line, "got signal") {
			grave = append(grave, line)
		}
	}
	if len(grave) > 0 {
		return lastLines(strings.Join(grave, ""), 6)
	}
	return lastLines(string(text), 4)
}

// maxSocketPath is the room sockaddr_un leaves, less on macOS than on Linux (unix(7), unix(4)).
const maxSocketPath = 100

// socketPath is in dir unless that is too long for a unix socket.
func socketPath(dir string) (path string, remove func(), err error) {
	path = filepath.Join(dir, "mysqld.sock")
	if len(path) <= maxSocketPath {
		return path, func() {}, nil
	}
	short, err := os.MkdirTemp("/tmp", "fd-")
	if err != nil {
		return "", nil, err
	}
	return filepath.Join(short, "s"), func() { os.RemoveAll(short) }, nil
}

// KillSessions ends every session of an account, but not the replication that it started.
func (s *Server) KillSessions(ctx context.Context, user string) error {
	rows, err := s.db.QueryContext(ctx, `SELECT PROCESSLIST_ID FROM performance_schema.threads
		WHERE PROCESSLIST_USER = ? AND PROCESSLIST_ID IS NOT NULL AND NAME NOT REGEXP '^thread/sql/(replica|slave)_'`, user)
	if err != nil {
		return fmt.Errorf("%s: %w", s.Name, err)
	}
	defer rows.Close()
	var ids []int64
	for rows.Next() {
		var id int64
		if err := rows.Scan(&id); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		ids = append(ids, id)
	}
	for _, id := range ids {
		_, _ = s.db.ExecContext(ctx, "KILL "+strconv.FormatInt(id, 10)) // it may be gone already
	}
	return rows.Err()
}
