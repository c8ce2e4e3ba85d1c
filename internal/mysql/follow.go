package mysql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// Follow makes the server replicate from source, with at least the given TLS. It implements reach.Server.
func (s *Server) Follow(ctx context.Context, source topology.Server, tls topology.LinkTLS) error {
	return s.link(ctx, source, tls, startReplicaSQL)
}

// Receive implements reach.Server.
func (s *Server) Receive(ctx context.Context, source topology.Server, tls topology.LinkTLS) error {
	return s.link(ctx, source, tls, StartReceiverSQL)
}

// RotateBinaryLog implements reach.Server.
func (s *Server) RotateBinaryLog(ctx context.Context) error {
	return s.exec(ctx, "begin a new binary log", flushLogsSQL)
}

// link moves the server's link to source, or makes a new one and starts it with the statement startNew.
func (s *Server) link(ctx context.Context, source topology.Server, tls topology.LinkTLS, startNew string) error {
	op := "follow " + source.Name
	account := s.replicaLogin(ctx, source.Addr())
	if account.User == "" {
		return fmt.Errorf("%s: no replication account is configured", op)
	}
	var means linkMeans
	var choose tlsChooser
	err := s.withReadSession(ctx, op, s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		before, err := queryLinkState(ctx, cn)
		if err == nil {
			choose = s.choicesAfter(before, tls)
			means, err = s.meansToVerify(ctx, cn, source.Addr())
		}
		return err
	})
	if err != nil {
		return err
	}
	first := choose(means)[0]
	if !first.Verifies() && s.refusesSource(source.Addr()) {
		return fmt.Errorf("%s: %w: %s", op, conn.ErrUnverified, conn.HelpUnverified)
	}
	// connect changes the source with these options, and starts replication with the statement start.
	connect := func(ctx context.Context, cn *sql.Conn, before linkState, options, start string) error {
		s.noteChoice(means, first)
		security, values := tlsOptions(before.tls, first)
		args := append([]any{source.Host, source.Port, account.User, account.Password}, values...)
		if _, err := cn.ExecContext(ctx, fmt.Sprintf(changeSourceSQL, options+security), args...); err != nil {
			return err
		}
		if err := exec(ctx, cn, start); err != nil {
			return err
		}
		return s.fallBackOnTLSError(ctx, cn, choose, first, before.isNew())
	}
	setup, err := s.readApplierConfig(ctx, op)
	if err != nil {
		return err
	}
	if setup.autoPosition && !slices.Contains(relayLogReadErrors, setup.failure) {
		return s.moveLink(ctx, op, setup, func(ctx context.Context, cn *sql.Conn, before linkState) error {
			return connect(ctx, cn, before, "", StartReceiverSQL)
		})
	}
	return s.replaceLink(ctx, op, func(ctx context.Context, cn *sql.Conn, before linkState) error {
		if err := setup.reopenRelayLog(ctx, cn); err != nil {
			return err
		}
		return connect(ctx, cn, before, changeSourceStopped, startNew)
	})
}

// choicesAfter returns the TLS settings that the link to a new source may have. before is the link so far, and least the caller's minimum.
func (s *Server) choicesAfter(before linkState, least topology.LinkTLS) tlsChooser {
	required := raiseTLS(raiseTLS(s.cfg.Replication.minLinkTLS(), before.tls.Required()), least.Required())
	if s.cfg.Replication.OwnCA && before.isNew() { // a link that exists tries only what should work: a failed try would delay a failover
		before.tls.CA = topology.OwnCA
	}
	return func(m linkMeans) []topology.LinkTLS { return m.tlsChoices(required, before) }
}

// moveLink changes the replication source by calling connect while the receiver is stopped and the applier runs, which keeps the relay log.
// setup is the applier's configuration, which is restored afterwards, and op is the prefix of errors. Lag, locks and delays do not block
// the change. Nor does a failing statement: a stopped applier is started with a huge SOURCE_DELAY, and never reaches the statement. The
// applier rolls back a partial transaction when it reaches the first event of the new source.
func (s *Server) moveLink(ctx context.Context, op string, setup applierConfig,
	connect func(context.Context, *sql.Conn, linkState) error) error {
	before, err := s.readLinkState(ctx, op)
	if err != nil {
		return err
	}
	if !before.applies {
		if err := s.stopWithDelay(ctx, op, setup.delay+parkingDelay); err != nil {
			return err
		}
		if err := s.exec(ctx, op, StartApplierSQL); err != nil {
			return err
		}
	}
	err = s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, StopReceiverSQL); err != nil {
			return err
		}
		switch now, err := queryLinkState(ctx, cn); {
		case err != nil:
			return err
		case !now.applies:
			return fmt.Errorf("the applier has just stopped, and the relay log would be discarded: %w", topology.ErrNotYet)
		}
		return connect(ctx, cn, before)
	})
	err = s.restartThreadsOnError(ctx, linkState{receiver: before.receiver}, err)
	switch {
	case setup.failure != 0: // without its error it would look stopped by a person
		return errors.Join(err, s.SetDelay(ctx, setup.delay))
	case setup.parked || !before.applies:
		return errors.Join(err, s.stopWithDelay(ctx, op, setup.delay))
	}
	return err
}

// EmptyRelayLog discards the relay log by changing the link while both threads are stopped. It implements reach.Server.
func (s *Server) EmptyRelayLog(ctx context.Context) error {
	const op = "empty relay log"
	before, err := s.readLinkState(ctx, op)
	if err != nil {
		return err
	}
	setup, err := s.readApplierConfig(ctx, op)
	if err != nil {
		return err
	}
	if err := s.forceStopApplier(ctx, op); err != nil {
		return err
	}
	return s.withWriteSession(ctx, op, 2*s.cfg.Timeout, func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, StopReceiverSQL); err != nil {
			return err
		}
		if err := setup.reopenRelayLog(ctx, cn); err != nil {
			return err
		}
		if err := exec(ctx, cn, HeartbeatPeriodSQL); err != nil || !before.applies {
			return err
		}
		return exec(ctx, cn, StartApplierSQL)
	})
}

// reopenRelayLog begins a new relay log if the server could not open the old one. A change of the link does not do that. RESET REPLICA
// keeps the link, but for its delay and heartbeat period. Both threads must be stopped.
func (setup applierConfig) reopenRelayLog(ctx context.Context, cn *sql.Conn) error {
	if !slices.Contains(relayLogOpenErrors, setup.failure) {
		return nil
	}
	if err := exec(ctx, cn, resetRelayLogSQL); err != nil {
		return err
	}
	return exec(ctx, cn, fmt.Sprintf(delaySQL, setup.delay/time.Second))
}

// readLinkState reads the state of the server's replication link. op is the prefix of errors.
func (s *Server) readLinkState(ctx context.Context, op string) (link linkState, err error) {
	err = s.withReadSession(ctx, op, s.cfg.StatusTimeout, func(ctx context.Context, cn *sql.Conn) (err error) {
		link, err = queryLinkState(ctx, cn)
		return err
	})
	return link, err
}
