package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// linkState is what the primitives must know of a link before they change it. It is zero at a server without one.
type linkState struct {
	receiver      topology.ThreadState
	applies       bool
	slowHeartbeat bool
	errorNumber   int64
	tls           topology.LinkTLS
}

func (l linkState) receives() bool {
	return l.receiver == topology.On || l.receiver == topology.Connecting
}

func linkOf(ctx context.Context, cn *sql.Conn) (l linkState, err error) {
	err = cn.QueryRowContext(ctx, linkSQL).Scan(&l.receiver, &l.applies, &l.slowHeartbeat, &l.errorNumber,
		&l.tls.On, &l.tls.Verify, &l.tls.CA, &l.tls.Cert, &l.tls.Key)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return l, err
}

// linkTLS is the least TLS that the configuration gives a link.
func (r Replication) linkTLS() topology.LinkTLS {
	return topology.LinkTLS{On: r.TLS || r.CA != "", CA: r.CA, Verify: r.CA != "" && !r.AnyHost}
}

// raised is has with all that least has besides. Files that has names stay.
func raised(has, least topology.LinkTLS) topology.LinkTLS {
	has.On, has.Verify, has.CA = has.On || least.On, has.Verify || least.Verify, cmp.Or(has.CA, least.CA)
	if has.Cert == "" && least.Cert != "" {
		has.Cert, has.Key = least.Cert, least.Key
	}
	return has
}

func tlsArguments(t topology.LinkTLS) []any { return []any{t.On, t.Verify, t.CA, t.Cert, t.Key} }

// refusedLogin says that the receiver's last error is one that the configured account may cure.
func (r Replication) refusedLogin(errorNumber int64) bool {
	return r.Account.User != "" && slices.Contains(loginErrors, errorNumber)
}

// loginErrors are what a link meets whose account has changed. One that now has caching_sha2_password needs TLS or the source's key.
var loginErrors = []int64{conn.CodeAccessDenied, conn.CodeAccountLocked, conn.CodePluginNotLoaded, conn.CodeClientNoPlugin,
	conn.CodeClientPlugin}

// Drift is Link.Drift.
func (r Replication) Drift(tls topology.LinkTLS, errorNumber int64) string {
	switch want := raised(tls, r.linkTLS()); {
	case r.refusedLogin(errorNumber):
		return "its password is refused"
	case want.On != tls.On:
		return "it does not use TLS"
	case want != tls:
		return "it does not verify the certificate of its source"
	}
	return ""
}

// StartReceiver implements promote.Server. Heartbeat, password and TLS are corrected only while the receiver is stopped and the
// applier is not: else the relay log would go. The receiver is started also when a correction is refused.
func (s *Server) StartReceiver(ctx context.Context) error {
	return s.change(ctx, "start receiver", 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		link, err := linkOf(ctx, cn)
		want := link.tls
		if err == nil && !link.receives() && link.applies {
			want = raised(link.tls, s.cfg.Replication.linkTLS())
			err = s.correct(ctx, cn, link, want)
		}
		if err != nil && conn.ErrorNumber(err) == 0 {
			return err
		}
		if err := exec(ctx, cn, StartReceiverSQL); err != nil || want == link.tls {
			return err
		}
		return s.keepReceiving(ctx, cn, link.tls)
	})
}

// correct sends one statement at most, right after the applier was seen to run.
func (s *Server) correct(ctx context.Context, cn *sql.Conn, link linkState, tls topology.LinkTLS) error {
	options, args := "", []any(nil)
	if r := s.cfg.Replication; r.refusedLogin(link.errorNumber) {
		options, args = changeSourceLogin, []any{r.Account.User, r.Account.Password}
	}
	if tls != link.tls {
		options, args = options+changeSourceTLS, append(args, tlsArguments(tls)...)
	}
	if options == "" && !link.slowHeartbeat {
		return nil
	}
	_, err := cn.ExecContext(ctx, fmt.Sprintf(correctLinkSQL, options), args...)
	return err
}

// keepReceiving gives the link its former TLS back when the configured one does not work, as when the authority's file is missing on
// this host. Else one wrong line in the configuration would stop every acker. Link.Drift goes on to show it.
func (s *Server) keepReceiving(ctx context.Context, cn *sql.Conn, former topology.LinkTLS) error {
	for began := time.Now(); time.Since(began) < s.cfg.Timeout/2; {
		time.Sleep(10 * time.Millisecond)
		link, err := linkOf(ctx, cn)
		if err == nil && link.receiver == topology.Connecting && link.errorNumber == 0 {
			continue
		}
		if err != nil || link.errorNumber != conn.CodeClientTLS {
			return err
		}
		if err := exec(ctx, cn, StopReceiverSQL); err != nil {
			return err
		}
		if link, err = linkOf(ctx, cn); err == nil && link.applies {
			err = s.correct(ctx, cn, link, former)
		}
		return errors.Join(err, exec(ctx, cn, StartReceiverSQL))
	}
	return nil
}

// resume starts the threads that ran before a primitive that the server refused. After ErrNotYet the receiver has to stay stopped,
// and after ErrUnreachable the statement may still run.
func (s *Server) resume(ctx context.Context, before linkState, err error) error {
	if err == nil || errors.Is(err, promote.ErrNotYet) || errors.Is(err, promote.ErrUnreachable) {
		return err
	}
	if before.applies {
		err = errors.Join(err, s.StartApplier(ctx))
	}
	if before.receives() {
		err = errors.Join(err, s.exec(ctx, "start receiver", StartReceiverSQL))
	}
	return err
}
