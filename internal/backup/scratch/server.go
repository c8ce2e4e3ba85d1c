package scratch

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Options configures a new server to restore into.
type Options struct {
	// Dir holds all the server's files: my.cnf, data, error.log and the socket. It must be empty or missing.
	Dir string
	// Mysqld is the path of the mysqld binary. If it is empty, FAILOVERD_MYSQLD is used, or else mysqld on PATH.
	Mysqld string
	// Settings are the backed-up server's variables, from the backup's snapshot.Schema.
	Settings map[string]string
	// Memory is the buffer pool size during the restore, in bytes. With 0, it is derived from the machine's memory and Work.
	Memory int64
	// Work is about how many bytes will be written to the server; 0 when that is not known.
	Work int64
	// Disk is the least room that a Temporary server needs, in bytes.
	Disk int64
	// Files, if set, writes the data directory from a physical backup. The server then starts on it instead of being initialized.
	Files func(ctx context.Context, dataDir string) error
	// Snapshot is the name of the backup to restore. If it is set, the server of an unfinished restore in Dir is resumed instead of refused.
	Snapshot string

	more []string // further options of mysqld
	uuid string   // its server_uuid; empty lets mysqld choose
}

// Server is a mysqld that runs as a child process, to restore into. It ends with this program.
type Server struct {
	dir     string
	install installation // the paths of mysqld and its plugins
	port    int
	account mysql.Account
	proc    *process
	db      *sql.DB
	// recovers is true if the server starts on existing data, which may need crash recovery first.
	recovers  bool
	uuid      string     // its server_uuid; empty lets mysqld choose
	workspace *workspace // of a temporary server
}

// accountName is the user through which the restore writes.
const accountName = "failoverd_restore"

// passwordSuffix is appended to the account's password, so that any validate_password policy of a physical backup accepts it.
const passwordSuffix = "aZ9_"

// startTimeout bounds how long a server may take to initialize, and then to start.
const startTimeout = 5 * time.Minute

// recoveryTimeout bounds the start of a server that applies its redo log first.
const recoveryTimeout = 2 * time.Hour

// New initializes and starts an empty, read-only server in a directory, ready for a restore. Config returns its account. After a failure,
// New removes what it created, except the files of an interrupted unpacking.
func New(ctx context.Context, o Options) (s *Server, err error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	var left restoreState
	if o.Snapshot != "" {
		if left, err = readRestoreState(dir); err != nil {
			return nil, err
		}
	}
	switch {
	case left.Unpacking && left.Snapshot == o.Snapshot && o.Files != nil: // Files goes on
	case left.Unpacking:
		err = clearDir(dir)
	case left.Snapshot != "":
		return resumeUnfinished(ctx, o, dir, left)
	default:
		err = checkEmpty(dir)
	}
	if err != nil {
		return nil, err
	}
	in, err := findInstall(o.Mysqld)
	if err != nil {
		return nil, err
	}
	s = &Server{dir: dir, install: in, uuid: o.uuid, account: mysql.Account{User: accountName, Password: rand.Text() + passwordSuffix}}
	made := s // what is returned with an error is nil
	defer func() {
		if err != nil && !errors.Is(err, ErrFilesKept) {
			if why := appArmorHint(appArmorDir, in.mysqld, dir); why != "" {
				err = fmt.Errorf("%w. %s", err, why)
			}
			err = errors.Join(err, made.Remove())
		}
	}()
	if s.port, err = freePort(); err != nil {
		return nil, err
	}
	var id [4]byte
	_, _ = rand.Read(id[:]) // never fails (documentation of crypto/rand)
	config, err := buildMyCnf(in, dir, s.port, binary.LittleEndian.Uint32(id[:])|1<<31, o.Settings)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	if o.Files != nil {
		err = s.startOnFiles(ctx, o, config)
	} else {
		err = s.startEmpty(ctx, o, config)
	}
	if err != nil {
		return nil, err
	}
	if o.Snapshot != "" {
		if err := s.writeRestoreState(restoreState{Snapshot: o.Snapshot, Password: s.account.Password}); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// startEmpty initializes the server with the text of its my.cnf, and starts it.
func (s *Server) startEmpty(ctx context.Context, o Options, config string) error {
	if err := os.WriteFile(s.configPath(), []byte(config), 0o640); err != nil {
		return err
	}
	if err := s.initialize(ctx); err != nil {
		return err
	}
	return s.start(ctx, o.mysqldArgs())
}

// resumeUnfinished restarts the server of an interrupted restore. left is the record that the restore left in dir. The server already holds
// rows, so a failure removes nothing.
func resumeUnfinished(ctx context.Context, o Options, dir string, left restoreState) (*Server, error) {
	if left.Snapshot != o.Snapshot {
		return nil, fmt.Errorf("%s holds an unfinished restore of snapshot %s: repeat that restore to finish it, or remove the directory",
			dir, left.Snapshot)
	}
	in, err := findInstall(o.Mysqld)
	if err != nil {
		return nil, err
	}
	s := &Server{dir: dir, install: in, account: mysql.Account{User: accountName, Password: left.Password}, recovers: true}
	if s.port, err = freePort(); err != nil { // its own may have been taken since
		return nil, err
	}
	if err := s.start(ctx, append(o.mysqldArgs(), fmt.Sprintf("--port=%d", s.port))); err != nil {
		s.kill()
		return nil, err
	}
	return s, nil
}

func (s *Server) configPath() string   { return filepath.Join(s.dir, "my.cnf") }
func (s *Server) errorLogPath() string { return filepath.Join(s.dir, "error.log") }

// initialize makes the data directory.
func (s *Server) initialize(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	first := filepath.Join(s.dir, "first.sql")
	if err := os.WriteFile(first, fmt.Appendf(nil, initializeSQL, s.account.User, s.account.Password), 0o600); err != nil {
		return err
	}
	defer os.Remove(first)
	p, err := startProcess(s.errorLogPath(), s.install.mysqld, "--defaults-file="+s.configPath(), "--initialize-insecure",
		"--init-file="+first,
		"--innodb-doublewrite=OFF", "--super-read-only=OFF", "--read-only=OFF")
	if err != nil {
		return err
	}
	if err := p.wait(ctx); err != nil {
		return fmt.Errorf("initialize %s: %w: %w", s.dir, err, lastErrors(s.errorLogPath()))
	}
	return nil
}

// start starts the server and waits until it answers.
func (s *Server) start(ctx context.Context, options []string) error {
	if s.uuid != "" {
		if err := os.WriteFile(filepath.Join(s.dataDirPath(), "auto.cnf"), []byte("[auto]\nserver-uuid="+s.uuid+"\n"), 0o640); err != nil {
			return err
		}
	}
	patience := startTimeout
	if s.recovers {
		patience = recoveryTimeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("it did not answer within %s", patience))
	defer cancel()
	var err error
	if s.proc, err = startProcess(s.errorLogPath(), s.install.mysqld,
		append([]string{"--defaults-file=" + s.configPath(), "--tmpdir=" + s.dir}, options...)...); err != nil { // indexes are sorted there
		return err
	}
	s.db = sql.OpenDB(conn.NewConnector(conn.Login{Addr: s.Addr(), Account: s.account}.UnlimitedConfig(patience)))
	for {
		if err = s.db.PingContext(ctx); err == nil {
			return nil
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-s.proc.done:
			return fmt.Errorf("mysqld of %s ended: %w: %w", s.dir, s.proc.err, lastErrors(s.errorLogPath()))
		case <-ctx.Done():
			return fmt.Errorf("mysqld of %s: %w: %w", s.dir, context.Cause(ctx), err)
		}
	}
}

// Addr returns the server's loopback address as host:port.
func (s *Server) Addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.port)) }

// Config returns the server's address and the restore account, which has all privileges.
func (s *Server) Config() mysql.Config { return mysql.Config{Addr: s.Addr(), Account: s.account} }

// Own returns the name of the restore account, as user@host.
func (s *Server) Own() string { return accountName + "@127.0.0.1" }

// Stop shuts the server down cleanly and leaves it in its directory, to be started
// with the my.cnf there.
func (s *Server) Stop(ctx context.Context) error {
	if s.db != nil {
		s.db.Close()
	}
	if s.proc == nil {
		return nil
	}
	if err := s.proc.stop(ctx); err != nil {
		return fmt.Errorf("shut down mysqld of %s: %w", s.dir, err)
	}
	return nil
}

// Remove kills the server and deletes its directory.
func (s *Server) Remove() error {
	s.kill()
	if w := s.workspace; w != nil {
		s.workspace = nil
		return w.release()
	}
	if err := clearDir(s.dir); err != nil {
		return err
	}
	_ = os.Remove(s.dir) // a mount point stays
	return nil
}

// clearDir removes everything in dir. The record of an unfinished restore goes last, so that after a kill it still identifies the rest.
func clearDir(dir string) error {
	held, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, entry := range held {
		if path := filepath.Join(dir, entry.Name()); path != restoreStatePath(dir) && entry.Name() != lostAndFound {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return errors.Join(err, os.RemoveAll(restoreStatePath(dir)))
}

func (s *Server) kill() {
	if s.db != nil {
		s.db.Close()
	}
	if s.proc != nil {
		s.proc.kill()
	}
}

func freePort() (int, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port, nil
}

// Forget drops the restore account and the record that would resume the restore. It runs the statements last before that, without
// the binary log. Afterwards only Stop works.
func (s *Server) Forget(ctx context.Context, last ...string) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, statement := range slices.Concat([]string{withoutLogSQL, openServerSQL}, last, []string{dropOwnSQL, closeServerSQL}) {
		if _, err := conn.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("drop the account of the restore: %w", err)
		}
	}
	if err := os.Remove(restoreStatePath(s.dir)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
