package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// linkState is the thread states, last receiver error and TLS settings of a replication link. It is zero at a server without one.
type linkState struct {
	receiver      topology.ThreadState
	applies       bool // the applier runs
	slowHeartbeat bool // the link's heartbeat period is not the 0.5 s that failoverd sets
	errorNumber   int64
	tls           topology.LinkTLS
	host, port    string // of the source
}

// source returns the address of the link's source.
func (l linkState) source() string { return net.JoinHostPort(l.host, l.port) }

// isNew reports whether the server has no link yet.
func (l linkState) isNew() bool { return l.receiver == "" }

// receiverRuns reports whether the I/O thread is running or connecting.
func (l linkState) receiverRuns() bool {
	return l.receiver == topology.On || l.receiver == topology.Connecting
}

// queryLinkState reads the state and TLS settings of the server's replication channel. Without a channel it returns the zero value.
func queryLinkState(ctx context.Context, cn *sql.Conn) (l linkState, err error) {
	err = cn.QueryRowContext(ctx, linkSQL).Scan(&l.receiver, &l.applies, &l.slowHeartbeat, &l.errorNumber,
		&l.tls.On, &l.tls.Verify, &l.tls.CA, &l.tls.Cert, &l.tls.Key, &l.tls.Optional, &l.host, &l.port)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return l, err
}

// isLoginError reports whether a receiver's error is a failed login that the configured account may fix.
func (r Replication) isLoginError(errorNumber int64) bool {
	return r.Account.User != "" && slices.Contains(loginErrors, errorNumber)
}

// loginErrors lists the errors that a receiver gets after the replication account has changed. An account that was switched to
// caching_sha2_password needs TLS or the source's public key.
var loginErrors = []int64{conn.CodeAccessDenied, conn.CodeAccountLocked, conn.CodePluginNotLoaded, conn.CodeClientNoPlugin,
	conn.CodeClientPlugin}

// Drift describes how a link's login or TLS differs from the configuration, or returns "". errorNumber is the receiver's last error.
func (r Replication) Drift(tls topology.LinkTLS, errorNumber int64) string {
	required := tls.Required()
	switch want := raiseTLS(required, r.minLinkTLS()); {
	case r.isLoginError(errorNumber):
		return "its password is refused"
	case !tls.On && (want.On || errorNumber == conn.CodeSecureTransport):
		return "it does not use TLS"
	case want.On != required.On:
		return "it does not require TLS"
	case want != required:
		return "it does not verify the certificate of its source"
	case errorNumber == conn.CodeClientTLS && tls.On && tls != required:
		return "its TLS fails"
	}
	return ""
}

// StartReceiver starts the I/O thread. It implements reach.Server. Heartbeat, password and TLS are corrected only while the receiver is
// stopped and the applier is not: otherwise MySQL would discard the relay log. The receiver is started also when a correction is refused.
func (s *Server) StartReceiver(ctx context.Context) error {
	return s.withWriteSession(ctx, "start receiver", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		link, err := queryLinkState(ctx, cn)
		corrects := err == nil && !link.receiverRuns() && link.applies
		choose := s.correctionsOf(link)
		var first topology.LinkTLS
		if corrects {
			first, err = s.correctStoppedLink(ctx, cn, link.source(), choose)
		}
		if err != nil && conn.ErrorNumber(err) == 0 {
			return err
		}
		if err := exec(ctx, cn, StartReceiverSQL); err != nil || !corrects {
			return err
		}
		return s.fallBackOnTLSError(ctx, cn, choose, first, false)
	})
}

// correctionsOf returns the TLS settings that a link may be restarted with.
func (s *Server) correctionsOf(link linkState) tlsChooser {
	required := link.tls.Required()
	return func(m linkMeans) []topology.LinkTLS {
		choices := m.tlsChoices(raiseTLS(required, s.cfg.Replication.minLinkTLS()), link)
		if choices[0].Required() != required { // what is configured may not work. Link.Drift then goes on to show it
			choices = append(choices, m.tlsChoices(required, link)...)
		}
		return choices
	}
}

// correctStoppedLink corrects a link whose receiver is stopped, and returns the TLS settings that it has chosen.
func (s *Server) correctStoppedLink(ctx context.Context, cn *sql.Conn, source string, choose tlsChooser) (topology.LinkTLS, error) {
	means, err := s.meansToVerify(ctx, cn, source)
	if err != nil {
		return topology.LinkTLS{}, err
	}
	first := choose(means)[0]
	link, err := queryLinkState(ctx, cn)
	if err != nil || !link.applies {
		return first, err
	}
	s.noteChoice(means, first)
	return first, s.correctLink(ctx, cn, link, first)
}

// correctLink updates the link's login, TLS and heartbeat period where needed. It sends at most one statement, right after the applier was
// seen running, because with both threads stopped MySQL would discard the relay log. link is the current state, and tls the wanted
// settings.
func (s *Server) correctLink(ctx context.Context, cn *sql.Conn, link linkState, tls topology.LinkTLS) error {
	options, args := "", []any(nil)
	if s.cfg.Replication.isLoginError(link.errorNumber) {
		account, applies, err := s.linkLogin(ctx, cn)
		if err != nil || !applies {
			return err
		}
		options, args = changeSourceLogin, []any{account.User, account.Password}
	}
	if tls != link.tls {
		more, values := tlsOptions(link.tls, tls)
		options, args = options+more, append(args, values...)
	}
	if options == "" && !link.slowHeartbeat {
		return nil
	}
	_, err := cn.ExecContext(ctx, fmt.Sprintf(correctLinkSQL, options), args...)
	return err
}

// restartThreadsOnError restarts the replication threads that ran in the state before, if the server refused an operation with err. It
// restarts nothing after ErrNotYet (the receiver has to stay stopped) or ErrUnreachable (the statement may still run).
func (s *Server) restartThreadsOnError(ctx context.Context, before linkState, err error) error {
	if err == nil || errors.Is(err, topology.ErrNotYet) || errors.Is(err, topology.ErrUnreachable) {
		return err
	}
	if before.applies {
		err = errors.Join(err, s.StartApplier(ctx))
	}
	if before.receiverRuns() {
		err = errors.Join(err, s.exec(ctx, "start receiver", StartReceiverSQL))
	}
	return err
}
