package differential

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/mysqltest"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

const (
	product  = "shop"
	password = "secret"
	// commandTimeout is for a machine that is busy with other tests.
	commandTimeout = 10 * time.Minute
)

// lab has the two servers that all seeds share: one is backed up, the other restored into.
type lab struct {
	source, target *testenv.Server
	install        testenv.Install
	program        string
	inherited      inherited.Site
	// accounts are those that both servers have before a seed.
	accounts [][]string
}

func newLab(t *testing.T, site inherited.Site) *lab {
	l := &lab{install: e2e.Must(testenv.FindServer(t.Context(), nil)), program: *program, inherited: site}
	if l.install.Mysql == "" || l.install.Mysqlbinlog == "" || l.install.Mysqldump == "" {
		t.Skip("needs MySQL's client programs")
	}
	if l.program == "" {
		l.program = e2e.Program(t) // with the race detector, these megabytes would take many minutes
	}
	chain := mysqltest.NewChain(t, l.inherited.Chain(testenv.Options{Bare: true, Relaxed: true,
		Config: []string{"innodb_buffer_pool_size=256M", "loose_innodb_redo_log_capacity=128M", "innodb_doublewrite=OFF",
			"innodb_flush_method=nosync"},
		Servers: []testenv.ServerSpec{{Name: "source", Seat: testenv.Master}, {Name: "target", Seat: testenv.Spare}}}))
	l.source, l.target = chain.Servers[0], chain.Servers[1]
	for _, server := range chain.Servers {
		server.DB().SetMaxIdleConns(0) // a session's settings end with it
		s := openSession(t, server)
		s.must("SET GLOBAL read_only = OFF", "CREATE USER restorer IDENTIFIED BY '"+password+"'",
			"GRANT ALL ON *.* TO restorer WITH GRANT OPTION", "GRANT PROXY ON ''@'' TO restorer WITH GRANT OPTION")
		s.must(dump.Grants(conn.Account{User: "copier", Password: password})...)
	}
	l.accounts = rowsOf(t, l.source.DB(), accountsSQL)
	return l
}

// empty leaves a server writable, without databases, GTIDs and a seed's accounts. That is faster than a new one.
func (l *lab) empty(t *testing.T, server *testenv.Server) {
	s := openSession(t, server)
	s.must("SET GLOBAL read_only = OFF", "SET foreign_key_checks = OFF", "STOP REPLICA", "RESET REPLICA ALL")
	for _, name := range e2e.Must(conn.Column[string](t.Context(), server.DB(), userDatabasesSQL)) {
		s.must("DROP DATABASE `" + name + "`")
	}
	for _, account := range rowsOf(t, server.DB(), accountsSQL) {
		if !slices.ContainsFunc(l.accounts, func(own []string) bool { return slices.Equal(own, account) }) {
			s.must("DROP USER " + quoteAccount(account))
		}
	}
	s.must(l.install.Words("RESET BINARY LOGS AND GTIDS"))
}

// session is a connection of root, until the test ends.
type session struct {
	t    *testing.T
	conn *sql.Conn
}

func openSession(t *testing.T, server *testenv.Server) *session {
	s := &session{t: t, conn: e2e.Must(server.DB().Conn(t.Context()))}
	t.Cleanup(func() { _ = s.conn.Close() })
	return s
}

func (s *session) exec(statement string) error {
	if *printSQL {
		s.t.Logf("%.600s", statement)
	}
	_, err := s.conn.ExecContext(s.t.Context(), statement)
	return err
}

func (s *session) must(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		require.NoError(s.t, s.exec(statement), "%.900s", statement)
	}
}

// holds asks a server a question. An error is a no.
func holds(t *testing.T, server *testenv.Server, query string) (yes bool) {
	return server.DB().QueryRowContext(t.Context(), query).Scan(&yes) == nil && yes
}

// backups are the store of one seed, with the configuration that names it.
type backups struct {
	*lab
	dir   string
	store object.Store
	codec *snapshot.Codec
	// bucket is nil for a directory, and leader without failovers.
	bucket *s3mock.Fake
	leader *leader
}

func (l *lab) newBackups(t *testing.T, p plan) *backups {
	b := &backups{lab: l, dir: t.TempDir()}
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600))
	}
	url, keys, encryption := "file://"+filepath.Join(b.dir, "store"), snapshot.EncryptionKeys{}, "{plain: true}"
	if p.s3 {
		service := e2e.Must(s3mock.NewFake(t.Context()))
		t.Cleanup(service.Close)
		b.bucket = service
		url = fmt.Sprintf("s3://%s?region=%s&endpoint=%s&pathStyle=true", service.Bucket, service.Region, service.Endpoint)
		t.Setenv("AWS_ACCESS_KEY_ID", service.AccessKey)
		t.Setenv("AWS_SECRET_ACCESS_KEY", service.SecretKey)
	}
	if p.encrypted {
		identity := e2e.Must(snapshot.GenerateKey())
		write("identity", identity.String()+"\n")
		keys.Identities, encryption = []age.Identity{identity}, fmt.Sprintf("{recipients: [%s], identity: identity}", identity.Recipient())
	}
	write("password", password)
	config := fmt.Sprintf(`product: %s
server: {name: source, addr: %q}
mysql: {user: copier, password: {file: password}}
stores: [{name: one, url: %q}]
encryption: %s
every: 24h
scrub: {every: 0s}
ship: {every: 1s, bytes: %d}
workers: %d
base: {every: 0s, dir: bases}
drill: {every: 0s, mysqld: %q, dir: drills}
`, product, l.source.Addr(), url, encryption, segmentBytes, p.workers, l.install.Mysqld)
	if p.failovers {
		b.leader = startLeader(t, b.dir, l.source)
		config += fmt.Sprintf("watchers: {endpoints: [%q], tls: {ca: ca.crt, cert: dump.crt, key: dump.key}}\n", b.leader.url)
	}
	write("dump.yaml", config)
	write("slow.yaml", config+"bytesPerSecond: 2000000\n")
	b.store, b.codec = e2e.Must(storeurl.Open(t.Context(), url, s3.Options{})), e2e.Must(snapshot.NewEncryptedCodec(keys))
	return b
}

// command is "failoverd backup" with the configuration dump.yaml, unless the arguments name another.
func (b *backups) command(t *testing.T, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, b.program, slices.Concat([]string{"backup", args[0], "--config", "dump.yaml"}, args[1:])...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = b.dir, new(strings.Builder), new(strings.Builder), time.Minute
	cmd.Env = append(os.Environ(), "FAILOVERD_RESTORE_PASSWORD="+password, "FAILOVERD_CLIENT="+os.DevNull)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // it may have a server to stop
	return cmd
}

// run runs a command that must succeed, and returns its standard output.
func (b *backups) run(t *testing.T, args ...string) string {
	t.Helper()
	cmd := b.command(t, args...)
	require.NoError(t, cmd.Run(), "backup %v\n%s%s", args, cmd.Stdout, cmd.Stderr)
	return fmt.Sprint(cmd.Stdout)
}

// process is a command in the background, which ends with the test at the latest.
type process struct {
	*exec.Cmd
	ended chan struct{}
}

func start(t *testing.T, cmd *exec.Cmd) process {
	require.NoError(t, cmd.Start())
	p := process{cmd, make(chan struct{})}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // ProcessState tells
	}()
	t.Cleanup(func() { p.stop(os.Kill) })
	return p
}

func (p process) stop(signal os.Signal) {
	_ = p.Process.Signal(signal) // it may have ended
	<-p.ended
}

// await waits until something holds, and returns false if the process ends before.
func (p process) await(t *testing.T, every time.Duration, holds func() bool) bool {
	t.Helper()
	for deadline := time.After(commandTimeout); !holds(); {
		select {
		case <-p.ended:
			return false
		case <-deadline:
			require.FailNow(t, "waited in vain", "%v", p.Args)
		case <-time.After(every):
		}
	}
	return true
}
