package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// ofFeed turns a statement about the default channel into one about the feed.
var ofFeed = strings.NewReplacer(`CHANNEL_NAME = ''`, `CHANNEL_NAME = '`+topology.FeedChannel+`'`,
	`FOR CHANNEL ''`, `FOR CHANNEL '`+topology.FeedChannel+`'`).Replace

// isVendorFilter reports whether a filter, as a probe shows it, leaves out only vendors' tables. Any other keeps rows from the standby.
func isVendorFilter(filter string) bool {
	rules, wild := strings.CutPrefix(filter, "replicate_wild_ignore_table = ")
	return wild && !slices.ContainsFunc(strings.Split(rules, ","), func(rule string) bool {
		return !slices.Contains(errant.VendorTables,
			rule)
	})
}

// vendorFilterSQL returns the statement that leaves the vendors' tables out. Their GTIDs are still executed. A restart drops it. 8.0.
func vendorFilterSQL() string {
	var rules []string
	for _, pattern := range errant.VendorTables {
		rules = append(rules, sqltext.String(pattern))
	}
	return "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = (" + strings.Join(rules, ", ") + ") FOR CHANNEL ''"
}

// readFeed moves the feed from f.Channels to f.Feed, if the server has one. statement is the variant of the status query that works there.
func (g *factsQuery) readFeed(ctx context.Context, cn querier, statement string, f *topology.Facts) error {
	i := slices.Index(f.Channels, topology.FeedChannel)
	if i < 0 {
		return nil
	}
	f.Channels = slices.Delete(f.Channels, i, i+1)
	return readRow(ctx, cn, ofFeed(statement), func(r *rowScanner) error {
		var fed topology.Facts
		err := g.scanFacts(r, &fed)
		if queueing := r.flag(); queueing && fed.Link != nil { // a large transaction may take long between two sites
			fed.Link.Silence = 0
		}
		f.Feed = fed.Link
		addPartial(f, slices.DeleteFunc(slices.Clone(fed.Partial), isVendorFilter))
		return err
	})
}

// Feed makes the server replicate from a host of the peer. It implements reach.Server.
func (s *Server) Feed(ctx context.Context, source topology.Server, peer topology.Peer) error {
	op := "feed from " + source.Name
	account, err := s.peerLogin(ctx, source, peer)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	if err := s.StopFeed(ctx); err != nil {
		return err
	}
	secure, err := s.feedTLS(ctx, op, source.Addr(), peer)
	if err != nil {
		return err
	}
	facts, err := s.Status(ctx)
	if err == nil && facts.Feed != nil && (facts.Feed.Torn || !facts.Feed.AutoPosition) {
		facts.Feed, err = nil, s.DropFeed(ctx)
	}
	if err != nil {
		return err
	}
	return s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) (err error) {
		run := func(due bool, statement string, args ...any) {
			if due && err == nil {
				_, err = cn.ExecContext(ctx, ofFeed(statement), args...)
			}
		}
		was := facts.Feed
		run(was == nil, fmt.Sprintf(feedSourceSQL, changeSourceStopped), source.Host, source.Port, secure.CA, secure.Verify)
		if was != nil && peer.Foreign() && was.SQL == topology.On { // a restart has dropped the filter, and only a stopped applier takes one
			err = killApplier(ctx, cn, ofFeed(unfilteredApplierSQL))
		}
		var applies bool
		if err == nil {
			err = cn.QueryRowContext(ctx, ofFeed(applierRunsSQL)).Scan(&applies)
		}
		run(!applies && peer.Foreign(), vendorFilterSQL())
		run(!applies, StartApplierSQL) // before the change, which then keeps the relay log
		differs := was != nil && (was.SourceAddr != source.Addr() || was.TLS.CA != secure.CA || was.TLS.Verify != secure.Verify || !was.TLS.On)
		run(differs, fmt.Sprintf(feedSourceSQL, ""), source.Host, source.Port, secure.CA, secure.Verify)
		run(true, startReceiverAsSQL, account.User, account.Password)
		return err
	})
}

// feedTLS returns the TLS of a feed from source: with the CA that a person has named, or else with one that is known to verify it.
func (s *Server) feedTLS(ctx context.Context, op, source string, peer topology.Peer) (topology.LinkTLS, error) {
	secure := topology.LinkTLS{On: true, CA: peer.CA}
	if peer.CA != "" {
		return secure, nil
	}
	if err := s.verifyForServer(ctx, source); err != nil {
		return secure, fmt.Errorf("%s: %w", op, err)
	}
	err := s.withReadSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		means, err := s.meansToVerify(ctx, cn, source)
		if files := means.certainFiles(); len(files) > 0 {
			secure = secure.VerifiedBy(files[0], means.proof.Named)
		}
		s.noteChoice(means, secure)
		return err
	})
	return secure, err
}

// peerLogin returns the replication account with the password that a host of the peer accepts.
func (s *Server) peerLogin(ctx context.Context, host topology.Server, peer topology.Peer) (Account, error) {
	secure, err := PeerTLS(peer)
	if err != nil {
		return Account{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	return conn.Login{Addr: host.Addr(), Account: atPeer(s.cfg.Replication.Account, peer), TLS: secure}.Accepted(ctx), nil
}

// StopFeed stops the feed's receiver. It implements reach.Server.
func (s *Server) StopFeed(ctx context.Context) error {
	return s.changeFeed(ctx, "stop the feed", func(ctx context.Context, cn *sql.Conn) error { return exec(ctx, cn, ofFeed(StopReceiverSQL)) })
}

// StartFeedApplier starts the feed's SQL thread. It implements reach.Server.
func (s *Server) StartFeedApplier(ctx context.Context) error {
	return s.exec(ctx, "start the feed's applier", ofFeed(StartApplierSQL))
}

// DropFeed removes the feed with its relay log. It implements reach.Server.
func (s *Server) DropFeed(ctx context.Context) error {
	return s.changeFeed(ctx, "remove the feed", func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, ofFeed(StopReceiverSQL)); err != nil {
			return err
		}
		if err := killApplier(ctx, cn, ofFeed(partialApplierSQL)); err != nil {
			return err
		}
		if err := stopOrKill(ctx, cn, ofFeed(stopReplicaSQL), ofFeed(coordinatorSQL)); err != nil {
			return err
		}
		return exec(ctx, cn, ofFeed(resetReplicaSQL))
	})
}

// changeFeed runs change, and takes a missing feed for success. A receiver that connects to a lost site stops only at its own timeout.
func (s *Server) changeFeed(ctx context.Context, op string, change func(context.Context, *sql.Conn) error) error {
	return s.withWriteSession(ctx, op, 5*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := change(ctx, cn); conn.ErrorNumber(err) != codeNoSuchChannel {
			return err
		}
		return nil
	})
}

// codeNoSuchChannel is ER_REPLICA_CHANNEL_DOES_NOT_EXIST.
const codeNoSuchChannel = 3074

// CheckDonorAtPeer is the function of that name, with this server's accounts. It implements reach.Server.
func (s *Server) CheckDonorAtPeer(ctx context.Context, donor topology.Server, peer topology.Peer) error {
	secure, err := PeerTLS(peer)
	if err != nil {
		return err
	}
	return CheckDonorAtPeer(ctx, Config{Addr: donor.Addr(), Account: atPeer(s.cfg.Account, peer), TLS: secure, Timeout: 5 * s.cfg.Timeout},
		atPeer(s.cfg.Replication.Account, peer))
}

// CloneOfPeer replaces the server's data with a copy of a host of the peer. It implements reach.Server.
func (s *Server) CloneOfPeer(ctx context.Context, donor topology.Server, peer topology.Peer) error {
	account, err := s.peerLogin(ctx, donor, peer)
	if err != nil {
		return err
	}
	// The donor's link may lead to a former master, which has commits that a failover took back.
	if err := s.persistIfAllowed(ctx, "hold the donor's link", conn.HoldLinksSQL); err != nil {
		return err
	}
	return s.clone(ctx, cloneDonor{donor, true, peer.CA, func(context.Context) Account { return account }})
}

// DropLinkOfPeer removes the link that CloneOfPeer has brought, and lets later ones start with the server. It implements reach.Server.
func (s *Server) DropLinkOfPeer(ctx context.Context) error {
	if err := s.DropRelayLog(ctx); err != nil {
		return err
	}
	return s.persistIfAllowed(ctx, "let links start", conn.ReleaseLinksSQL)
}

// persistIfAllowed does nothing for a control account of a release before 0.7.0, which lacks conn.PersistOnlyPrivilege.
func (s *Server) persistIfAllowed(ctx context.Context, op, statement string) error {
	const codePersistDenied = 3630
	err := s.exec(ctx, op, statement)
	if conn.ErrorNumber(err) == codePersistDenied {
		return nil
	}
	return err
}
