package scratch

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
	"time"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// Cloner copies a server's files with MySQL's CLONE. A temporary mysqld of our own receives them over the network, so this
// program needs no access to the donor's files and may run on another host.
type Cloner struct {
	Donor mysql.Config
	// CA is the file of the authority that signed the donor's certificate. With it, the copy needs TLS.
	CA string
	// Dir is the parent of the working directory, which is named after Product and holds the whole copy until it is stored.
	Dir, Product string
	// Mysqld is the path of the mysqld binary. If it is empty, FAILOVERD_MYSQLD is used, or else mysqld on PATH.
	Mysqld  string
	Workers int // CLONE's maximum number of threads
	// BytesPerSecond limits the donor's read rate. 0 means no limit.
	BytesPerSecond int64
	// Source returns the reader of a server's schema definitions.
	Source func(mysql.Config) snapshot.Source
}

var _ snapshot.Cloner = Cloner{}

// cloneWorkBytes is the expected write volume (Options.Work) of a server that only receives or recovers a clone. It keeps that server
// small.
const cloneWorkBytes = 16 << 20

// Clone copies the donor into a local directory, for a physical backup. It implements snapshot.Cloner. It starts a server on the copy once:
// that proves that the copy works, tells its exact GTIDs, and takes the donor's replication settings out of it. disabledEvents names the
// scheduled events that are disabled on the master. tell receives the progress: bytes copied, of the total.
func (c Cloner) Clone(ctx context.Context, disabledEvents []string, tell func(bytes, of int64)) (clone snapshot.Clone, err error) {
	w, err := c.claim()
	if err != nil {
		return clone, err
	}
	d, err := c.inspectDonor(ctx)
	if err != nil {
		return clone, errors.Join(err, w.release())
	}
	clone.About = snapshot.PointInfo{UUID: d.variables["server_uuid"], Version: d.variables["version"]}
	server, err := w.start(ctx, Options{Mysqld: c.Mysqld, Settings: d.settings, Work: cloneWorkBytes,
		// Without a binary log nothing that is done to the copy gets a GTID.
		more: []string{"--skip-log-bin", "--relay-log=" + filepath.Join(w.dir, "relay")},
		Files: func(ctx context.Context, dataDir string) error {
			err := c.receive(ctx, d, dataDir, tell)
			clone.About.At = time.Now() // the copy holds no later commit
			return err
		}})
	if err != nil {
		return clone, err
	}
	if err := c.finalizeCopy(ctx, server, d, disabledEvents, &clone); err != nil {
		return clone, errors.Join(server.Remove(), fmt.Errorf("the clone of %s: %w", c.Donor.Addr, err))
	}
	clone.Dir, clone.Remove = server.dataDirPath(), server.Remove
	return clone, nil
}

// claim returns the clone's workspace. It has the same name each time, so that only one base of a product is taken at once.
func (c Cloner) claim() (*workspace, error) { return claimWorkspace(c.Dir, basePrefix+c.Product, 0) }

// receive clones the donor into dataDir, which must not exist, through a temporary mysqld. tell receives the progress: bytes copied, of the
// total.
func (c Cloner) receive(ctx context.Context, d donorInfo, dataDir string, tell func(bytes, of int64)) (err error) {
	host, portText, err := net.SplitHostPort(c.Donor.Addr)
	if err != nil {
		return err
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return fmt.Errorf("%q is not host:port", c.Donor.Addr)
	}
	recipient, err := Temporary(ctx, Options{Dir: c.Dir, Mysqld: c.Mysqld, Settings: d.settings,
		Work: cloneWorkBytes,
		more: []string{"--character-set-filesystem=" + d.variables["character_set_filesystem"]}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, recipient.Remove()) }()
	secure := topology.LinkTLS{On: c.CA != "", CA: c.CA}
	if c.CA == "" {
		if secure, err = recipient.trust(ctx, c.Donor.Addr, c.Donor.Account); err != nil {
			return fmt.Errorf("clone %s: %w", c.Donor.Addr, err)
		}
	}
	mebibytes := (c.BytesPerSecond + 1<<20 - 1) >> 20
	if _, err := recipient.db.ExecContext(ctx, cloneSettingsSQL, c.Donor.Addr, max(c.Workers, 1), mebibytes, secure.CA); err != nil {
		return fmt.Errorf("prepare a server for the clone: %w", err)
	}
	statement := cloneSQL
	if secure.On {
		statement += cloneTLS
	}
	c.Donor.Account = c.Donor.Login().Accepted(ctx)
	ended := make(chan error, 1)
	go func() {
		_, err := recipient.db.ExecContext(ctx, statement, c.Donor.Account.User, host, port, c.Donor.Account.Password, dataDir)
		ended <- err
	}()
	for copied, moved := int64(0), time.Now(); time.Since(moved) < cloneStallTimeout; {
		select {
		case err := <-ended:
			return conn.WrapError("clone "+c.Donor.Addr, err, c.Donor.Account.Password)
		case <-time.After(time.Second):
		}
		if bytes, err := conn.Column[int64](ctx, recipient.db, clonedSQL); err == nil && bytes[0] != copied {
			copied, moved = bytes[0], time.Now()
			tell(copied, d.bytes)
		}
	}
	return fmt.Errorf("clone %s: it has sent nothing for %s", c.Donor.Addr, cloneStallTimeout)
}

// cloneStallTimeout is how long a clone may copy nothing before it is given up.
const cloneStallTimeout = 30 * time.Minute

// finalizeCopy turns the copy on which server runs into a physical backup, records its GTIDs and schema in clone, and shuts the server
// down. disabledEvents names the scheduled events that are disabled on the master.
func (c Cloner) finalizeCopy(ctx context.Context, server *Server, d donorInfo, disabledEvents []string, clone *snapshot.Clone) error {
	if err := checkClonable(ctx, server.db); err != nil { // a table may have been made during the copy
		return err
	}
	if err := server.removeChannels(ctx); err != nil {
		return fmt.Errorf("remove its replication settings: %w", err)
	}
	if disabledEvents != nil {
		if err := server.restoreEventStates(ctx, disabledEvents); err != nil {
			return err
		}
	}
	if _, err := server.db.ExecContext(ctx, closeServerSQL); err != nil {
		return err
	}
	point, err := c.Source(server.Config()).Open(ctx, 1)
	if err != nil {
		return err
	}
	clone.About.GTIDs = point.About().GTIDs
	clone.Schema, err = point.Schema(ctx)
	if err = errors.Join(err, point.Close()); err != nil {
		return err
	}
	clone.Schema.Accounts = slices.DeleteFunc(clone.Schema.Accounts, func(a snapshot.Account) bool {
		return a.User+"@"+a.Host == server.Own()
	})
	clone.Schema.Settings = d.settings // the files hold none of them
	if err := errors.Join(server.Forget(ctx), server.Stop(ctx)); err != nil {
		return err
	}
	return removeIdentity(server.dataDirPath())
}

// removeChannels removes the donor's replication channels, so that no server on the copy ever connects to the donor's source.
func (s *Server) removeChannels(ctx context.Context) error {
	for _, statement := range []string{openServerSQL, unlinkSQL} {
		if _, err := s.db.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	var links int
	if err := s.db.QueryRowContext(ctx, linksSQL).Scan(&links); err != nil || links == 0 {
		return err
	}
	return fmt.Errorf("%d channels are left", links)
}

// replicatedEvent is a scheduled event that is disabled because it came by replication.
type replicatedEvent struct{ database, name, definer, sqlMode, zone, charset, collation string }

// restoreEventStates enables or disables each replicated scheduled event as it is on the master, like a logical restore. disabled names the
// events that are disabled there.
func (s *Server) restoreEventStates(ctx context.Context, disabled []string) error {
	var e replicatedEvent
	var all []replicatedEvent
	into := []any{&e.database, &e.name, &e.definer, &e.sqlMode, &e.zone, &e.charset, &e.collation}
	if err := conn.EachRow(ctx, s.db, replicatedEventsSQL, into, func() { all = append(all, e) }); err != nil {
		return err
	}
	s.db.SetMaxIdleConns(0) // no session is used again with an event's settings
	for _, e := range all {
		state := "ENABLE"
		if slices.Contains(disabled, e.database+"."+e.name) {
			state = "DISABLE"
		}
		if err := e.setState(ctx, s.db, state); err != nil {
			return fmt.Errorf("event %s.%s: %w", e.database, e.name, err)
		}
	}
	return nil
}

// setState runs ALTER EVENT with state, ENABLE or DISABLE, under the event's own session settings.
func (e replicatedEvent) setState(ctx context.Context, db *sql.DB, state string) error {
	session, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	at := strings.LastIndex(e.definer, "@")
	definer := sqltext.Identifier(e.definer[:max(at, 0)]) + "@" + sqltext.Identifier(e.definer[at+1:])
	statement := fmt.Sprintf(alterEventSQL, definer, sqltext.Identifier(e.database, e.name), state)
	if strings.ContainsFunc(statement, func(r rune) bool { return r > 127 }) {
		e.charset = "utf8mb4" // the names are in it
	}
	if _, err := session.ExecContext(ctx, eventSessionSQL, e.sqlMode, e.zone, e.charset, e.collation); err != nil {
		return err
	}
	_, err = session.ExecContext(ctx, statement)
	return err
}

// removeIdentity removes what each restored server must make for itself: its UUID, keys and spare files, and the traces of the clone.
func removeIdentity(dataDir string) error {
	redo := filepath.Join(dataDir, "#innodb_redo")
	spare, _ := os.ReadDir(redo) // before 8.0.30 there is none
	for _, entry := range spare {
		if strings.HasSuffix(entry.Name(), "_tmp") {
			_ = os.Remove(filepath.Join(redo, entry.Name())) // it only takes room
		}
	}
	held, err := os.ReadDir(dataDir)
	for _, entry := range held {
		own := slices.Contains([]string{"auto.cnf", "#clone", "#innodb_temp"}, entry.Name())
		if own || slices.Contains([]string{".pem", ".dblwr"}, filepath.Ext(entry.Name())) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dataDir, entry.Name())))
		}
	}
	return err
}
