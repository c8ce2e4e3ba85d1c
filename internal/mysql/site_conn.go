package mysql

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"database/sql/driver"
	"fmt"
	"maps"
	"os"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// SiteConn is a session by which two sites talk: at a host of the peer, or at this site's master. It implements probe.SiteConn.
type SiteConn struct {
	login conn.Login
	peer  *topology.Peer // nil at this site's master
	site  string         // the name of the server's site
	wire  conn.Wire
	told  topology.Signal
	// byName is true if the session's last answer showed the plugins that semiSyncByNameSQL needs.
	byName bool
}

// NewSiteConn returns a session at a server of this site. It does not connect yet.
func NewSiteConn(login conn.Login, site string) *SiteConn { return &SiteConn{login: login, site: site} }

// NewPeerConn returns a session at a host of the peer. It does not connect yet.
func NewPeerConn(addr string, account Account, peer topology.Peer) *SiteConn {
	return &SiteConn{login: conn.Login{Addr: addr, Account: atPeer(account, peer)}, peer: &peer, site: peer.Name}
}

// atPeer returns the account for logins at the peer's hosts. Their pins count unless the peer's CA verifies them.
func atPeer(account Account, peer topology.Peer) Account {
	if peer.CA != "" {
		return account.WithVerifier(nil)
	}
	return account
}

// PeerTLS returns the TLS that is required of the peer's hosts.
func PeerTLS(peer topology.Peer) (*tls.Config, error) {
	if peer.CA == "" {
		return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true}, nil // as --ssl-mode=REQUIRED
	}
	text, err := os.ReadFile(peer.CA)
	if err != nil {
		return nil, fmt.Errorf("the peer's CA: %w", err)
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("the peer's CA: %s has no certificate in PEM", peer.CA)
	}
	return VerifyCA(authorities), nil
}

// signalLock returns the name of a signal's lock, as an SQL string. It is a wire format. It depends on the site's name, so that no baton
// is handed to a misspelt one.
func (c *SiteConn) signalLock(signal topology.Signal) string {
	return fmt.Sprintf("'failoverd.site.%.8x.%s'", sha256.Sum256([]byte(c.site)), signal)
}

// peerQuery returns peerFactsSQL with its expressions.
func (c *SiteConn) peerQuery() string {
	var cases strings.Builder
	for _, signal := range topology.Signals {
		fmt.Fprintf(&cases, " WHEN IS_USED_LOCK(%s) IS NOT NULL THEN '%s'", c.signalLock(signal), signal)
	}
	semiSync := semiSyncByTableSQL
	if c.byName {
		semiSync = semiSyncByNameSQL
	}
	return fmt.Sprintf(peerFactsSQL, semiSync, "CASE"+cases.String()+" END")
}

// Ask reads the facts of the server in one round trip.
func (c *SiteConn) Ask(ctx context.Context) (f topology.PeerFacts, err error) {
	err = c.query(ctx, c.peerQuery(), func(r *rowScanner) (err error) {
		f.UUID, f.ServerID, f.Version, f.Writable = r.text(), uint32(r.integer()), r.text(), !r.flag()
		if f.Executed, err = gtidset.Parse(r.text()); err != nil {
			return err
		}
		if f.Purged, err = gtidset.Parse(r.text()); err != nil {
			return err
		}
		settings, err := parseSettings(r.bytes())
		if f.Signal = topology.Signal(r.text()); err == nil {
			f.SourceSemiSync, f.ReplicaSemiSync = settings.source.Enabled, settings.replicaSemiSync
			c.byName = settings.source.Installed && settings.values["rpl_semi_sync_replica_enabled"] != "" && settings.aliases == nil
		}
		return err
	})
	return f, err
}

// DisabledEvents returns the scheduled events, as schema.name, that a person has disabled at the server.
func (c *SiteConn) DisabledEvents(ctx context.Context) ([]string, error) {
	var f topology.Facts
	err := c.query(ctx, disabledEventsSQL, func(r *rowScanner) error { return parseDisabledEvents(&f, r.bytes(), r.flag()) })
	if err == nil && f.DisabledEvents == nil {
		c.Close() // only a new session gets a global privilege
		err = fmt.Errorf("at %s, run GRANT EVENT ON *.* TO %s", c.login.Addr, conn.Grantee(c.login.Account))
	}
	return f.DisabledEvents, err
}

// Tell takes the signal's lock, and then releases the last one. A lock that a former leader still holds is taken at a later call.
func (c *SiteConn) Tell(ctx context.Context, signal topology.Signal) error {
	release := "0"
	if c.told != "" && c.told != signal {
		release = "RELEASE_LOCK(" + c.signalLock(c.told) + ")"
	}
	c.told = signal
	return c.query(ctx, fmt.Sprintf(signalSQL, c.signalLock(signal), release), func(r *rowScanner) error {
		_, _ = r.flag(), r.flag()
		return nil
	})
}

// query reads one row. After an error the next call connects again.
func (c *SiteConn) query(ctx context.Context, statement string, read func(*rowScanner) error) error {
	err := c.connect(ctx)
	if err == nil {
		err = readRow(ctx, c.wire, statement, read)
	}
	if err != nil {
		c.Close()
	}
	return conn.WrapError("query", err, c.login.Account.Passwords()...)
}

func (c *SiteConn) connect(ctx context.Context) (err error) {
	if c.wire != nil {
		return nil
	}
	config := c.login.DriverConfig()
	config.Params = conn.SessionSettings()
	maps.Copy(config.Params, map[string]string{"wait_timeout": "3", "lock_wait_timeout": "1"}) // the signal of a lost leader ends with it
	if c.peer != nil {
		if config.TLS, err = PeerTLS(*c.peer); err != nil {
			return err
		}
	}
	var cn driver.Conn
	if cn, err = c.login.Account.Connector(config).Connect(ctx); err != nil {
		return err
	}
	if c.wire, _ = cn.(conn.Wire); c.wire == nil {
		cn.Close()
		return conn.ErrDriver
	}
	return nil
}

// Close ends the session, and with it the signal.
func (c *SiteConn) Close() (err error) {
	if c.wire != nil {
		err, c.wire, c.byName = c.wire.Close(), nil, false
	}
	return err
}
