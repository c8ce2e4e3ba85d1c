package changes

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/server"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var _ binlog.Player = (*Player)(nil)

// Player replays binary log history into a restored server. It acts as a replication source, so MySQL itself applies the events. The server
// must be able to reach this machine, where a port and an account exist only during the replay. The replication connection uses TLS if the
// session with the server does, and the server then verifies this process.
type Player struct {
	// Synced keeps the server's own durability settings during the replay. It is then slower, but can be resumed after a power cut.
	Synced bool
	// InClear lets a server without a keyring get the tables that the binary log encrypts.
	InClear bool
	// Loader makes what the load has left out, and keeps differences for an attempt that resumes. It may be nil.
	Loader Loader

	config      mysql.Config
	idleTimeout time.Duration // how long a replay may make no progress while the server is idle
}

// Loader is what a replay needs of the load that came before it.
type Loader interface {
	// CreateMissing creates an object of the snapshot, and reports whether it did. It does not if the server has one, or refuses it.
	CreateMissing(ctx context.Context, o snapshot.Object) (made bool, err error)
	// Remember keeps a note in the server until the restore is finished.
	Remember(ctx context.Context, n snapshot.Note) error
}

// NewPlayer returns a Player that replays into the server that config names. config.Account needs all privileges.
func NewPlayer(config mysql.Config) *Player {
	return &Player{config: config, idleTimeout: 10 * time.Minute}
}

// ErrServerChanged says that a server is not in the state that a restore or an interrupted replay left. Nothing was done to it.
var ErrServerChanged = errors.New("the server is not as the restore left it")

// CheckReplay refuses a server at which the replay would fail. It leaves the server as it was.
func (p *Player) CheckReplay(ctx context.Context, r binlog.Replay) error {
	db := open(p.config)
	defer db.Close()
	if err := p.checkNativePassword(ctx, db, r); err != nil {
		return err
	}
	if err := p.checkCallBack(ctx, db); err != nil {
		return fmt.Errorf("server %s: %w", p.config.Addr, err)
	}
	if err := p.checkIntroduction(ctx, db); err != nil {
		return fmt.Errorf("server %s: nothing was loaded: %w", p.config.Addr, err)
	}
	return nil
}

// Play replays binary log history into the server, skips transactions that it has executed, and returns notes on what was left out. The
// server may have super_read_only on. It must not be a replica, except after a killed Play. Even after a failure, the server ends up with
// no replication source, with its own settings, and with all executed transactions on disk.
func (p *Player) Play(ctx context.Context, wanted binlog.Replay) ([]snapshot.Note, error) {
	db := open(p.config)
	defer db.Close()
	r := &replay{Replay: wanted, player: p, db: db, all: wanted.From.Union(wanted.History.GTIDs)}
	r.LeftOut, r.MissingViews, r.Broken = slices.Clone(r.LeftOut), slices.Clone(r.MissingViews), slices.Clone(r.Broken)
	err := r.run(ctx)
	if err != nil {
		err = fmt.Errorf("replay into %s: %w", p.config.Addr, err)
	}
	return r.notes, err
}

// replay is the state of one replay of stored binary logs into a restored server.
type replay struct {
	binlog.Replay
	player  *Player
	db      *sql.DB
	all     gtidset.Set // the server's GTIDs after a complete replay
	source  *source     // the replication source that this process runs for the server
	notes   []snapshot.Note
	repairs []repairAttempt // at the latest transaction that needed one
	own     ownAccounts
	// unlogged lets one goroutine at a time turn super_read_only off: the source has its own.
	unlogged sync.Mutex
	// finished are the transactions that were half applied and are whole now.
	finished gtidset.Set
	orphaned []string // the queries for orphans that notes have
	leftOutState
}

// run performs the replay: it makes the server a replica of this process, waits until the history is applied, and cleans up.
func (r *replay) run(ctx context.Context) (err error) {
	version, err := r.checkServer(ctx)
	if err != nil || r.History.GTIDs.Empty() {
		return err
	}
	host, err := localIPFor(ctx, r.player.config.Addr)
	if err != nil {
		return err
	}
	hasKeyring, err := variables.HasKeyring(ctx, r.db)
	if err != nil {
		return err
	}
	identity, err := r.player.introduceTo(ctx, r.db)
	if err != nil {
		return err
	}
	if r.source, err = startSource(ctx, host, version, r.History, hasKeyring, identity); err != nil {
		return err
	}
	r.source.inClear.Store(r.player.InClear)
	if len(r.OwnAccounts) > 0 {
		r.source.beforeEvent.Store(new(eventHook(r.freeAccountNames)))
	}
	var before []variables.Setting
	defer func() {
		r.source.close()
		for _, name := range r.own.replaced {
			r.addNote(fmt.Sprintf("account %s of this server is replaced by the one that the binary log creates", name))
		}
		if r.source.unencrypted.Load() {
			r.addNote("tables or databases that the binary log encrypts are NOT ENCRYPTED here, for this server has no keyring")
		}
		err = errors.Join(err, r.cleanUp(context.WithoutCancel(ctx), before))
	}()
	if err := r.stopApplier(ctx); err != nil { // that of a replay that was killed
		return err
	}
	// The link comes before the settings: a restore that finds one knows that they must be put back.
	if err := r.exec(ctx, forgetSourceSQL); err != nil {
		return err
	}
	if _, err := r.db.ExecContext(ctx, r.source.linkStatement(), host, r.source.user, r.source.password, identity.file); err != nil {
		return fmt.Errorf("the server does not take this program as its source: %w", err)
	}
	phases := variables.Replay | variables.Haste
	if r.player.Synced {
		phases = variables.Replay
	}
	settings, err := r.withSafeWorkers(ctx, variables.During(phases, r.Settings))
	if err != nil {
		return err
	}
	before, refused, err := variables.Change(ctx, r.db, settings)
	for _, text := range refused {
		r.addNote("during the replay " + text)
	}
	if err != nil {
		return err
	}
	if len(r.LeftOut)+len(r.MissingViews) > 0 { // a replay that was killed may have left some
		if err := r.dropPlaceholders(ctx); err != nil {
			return err
		}
	}
	if err := r.dropTempForeignKeys(ctx); err != nil {
		return err
	}
	indexes, err := r.readIndexes(ctx)
	if err != nil {
		return err
	}
	if err := r.exec(ctx, startStatements(r.History.Omit)...); err != nil {
		return err
	}
	if err := r.awaitEnd(ctx); err != nil {
		return err
	}
	if err := r.stopApplier(ctx); err != nil {
		return err
	}
	if _, err := r.createMended(ctx, r.Broken); err != nil {
		return err
	}
	return errors.Join(r.noteKeptIndexes(ctx, indexes), r.noteLostCascades(ctx), r.noteRenamedStandIns(ctx))
}

// checkServer refuses a server that has unexpected transactions or another replication source, and returns its MySQL version.
func (r *replay) checkServer(ctx context.Context) (version string, err error) {
	var executed, other string
	if err := r.db.QueryRowContext(ctx, serverSQL).Scan(&version, &executed); err != nil {
		return "", err
	}
	have, err := gtidset.Parse(executed)
	if err != nil {
		return "", err
	}
	if more := have.Minus(r.all); !more.Empty() && !mysql.IsHarmless(ctx, r.player.config, more) {
		return "", fmt.Errorf("%w: it has executed more than is wanted: %s", ErrServerChanged, more)
	}
	if err := r.db.QueryRowContext(ctx, otherSourcesSQL).Scan(&other); err == nil {
		return "", fmt.Errorf("%w: it is a replica of %s", ErrServerChanged, other)
	} else if !errors.Is(err, sql.ErrNoRows) {
		return "", err
	}
	return version, nil
}

// cleanupTimeout bounds how long a server takes to stop the replay and write it to disk.
const cleanupTimeout = 2 * time.Minute

// cleanUp stops replication, restores the global variables to before, syncs the logs and removes the replication source. If a step fails,
// the source stays configured, so that the next attempt of the restore does the rest.
func (r *replay) cleanUp(ctx context.Context, before []variables.Setting) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	err := errors.Join(r.stopApplier(ctx), variables.PutBack(ctx, r.db, before))
	if err == nil && r.standIns {
		err = r.dropPlaceholders(ctx)
	}
	if err == nil {
		err = r.exec(ctx, syncBinlogSQL, forgetSourceSQL, syncEnginesSQL)
	}
	if err != nil {
		return fmt.Errorf("after the replay: %w", err)
	}
	return nil
}

func (r *replay) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := r.db.ExecContext(ctx, statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// addNote adds a message for the operator unless it is a duplicate.
func (r *replay) addNote(text string) {
	if n := (snapshot.Note{Text: text}); !slices.Contains(r.notes, n) {
		r.notes = append(r.notes, n)
	}
}

// addDifference adds a note that must outlast this attempt, because the next one does not come past its cause again.
func (r *replay) addDifference(ctx context.Context, n snapshot.Note) error {
	if slices.Contains(r.notes, n) {
		return nil
	}
	if r.notes = append(r.notes, n); r.player.Loader == nil || !n.Differs && !n.Doubt {
		return nil
	}
	return r.player.Loader.Remember(ctx, n)
}

// localIPFor returns the local IP address that this machine uses to connect to addr.
func localIPFor(ctx context.Context, addr string) (string, error) {
	dialer := dial.Dialer{Timeout: connectTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	host, _, err := net.SplitHostPort(conn.LocalAddr().String())
	return host, err
}

// startSource starts a replication source that serves h on a free port of host, and claims this MySQL version. hasKeyring is true if the
// replica can encrypt tables.
func startSource(ctx context.Context, host, version string, h *binlog.History, hasKeyring bool, id *sourceIdentity) (*source, error) {
	listener, err := listenForReplica(host)
	if err != nil {
		return nil, err
	}
	var secret [12]byte
	_, _ = rand.Read(secret[:]) // never fails (documentation of crypto/rand)
	s := &source{listener: listener, history: h, hasKeyring: hasKeyring, user: binlog.ReplayUser, password: hex.EncodeToString(secret[:]),
		useTLS: id.tls != nil,
		config: server.NewServer(version, gomysql.DEFAULT_COLLATION_ID, gomysql.AUTH_CACHING_SHA2_PASSWORD, id.key, id.tls)}
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.running.Go(s.accept)
	return s, nil
}
