package scratch

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// replicaStatus is the replication state of a restored server at one moment.
type replicaStatus struct {
	receiver, applier           string
	receiverError, applierError string
	heartbeats                  int64  // the number of MySQL replication heartbeats received
	written                     string // the time of the newest row of failoverd.heartbeat
	executed                    gtidset.Set
}

// Join makes the restored server replicate from addr by auto-position, with the login in as, and waits for proof that replication works. It
// returns that proof: a newer row of failoverd.heartbeat, else a new transaction, else, from an idle source, a replication heartbeat with
// both threads running. The error is the server's, or says what did not arrive before ctx ended.
func (s *Server) Join(ctx context.Context, addr string, as mysql.Replication) (seen string, err error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", fmt.Errorf("source %q is not host:port", addr)
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return "", fmt.Errorf("source %q is not host:port", addr)
	}
	var probes int
	if err := s.db.QueryRowContext(ctx, heartbeatThereSQL).Scan(&probes); err != nil {
		return "", err
	}
	before, err := s.readReplicaStatus(ctx, probes > 0, false)
	if err != nil {
		return "", err
	}
	as.Account = conn.Login{Addr: addr, Account: as.Account}.Accepted(ctx)
	secure := topology.LinkTLS{On: true, CA: as.CA, Verify: !as.AnyHost}
	if as.CA == "" {
		if secure, err = s.trust(ctx, addr, as.Account); err != nil {
			return "", fmt.Errorf("follow %s: %w", addr, err)
		}
	}
	_, err = s.db.ExecContext(ctx, changeSourceSQL, host, number, as.Account.User, as.Account.Password, secure.On || as.TLS, secure.CA,
		secure.Verify)
	if err != nil {
		return "", fmt.Errorf("follow %s: %w", addr, err)
	}
	if _, err := s.db.ExecContext(ctx, startReplicaSQL); err != nil {
		return "", fmt.Errorf("follow %s: %w", addr, err)
	}
	began := time.Now()
	for {
		now, err := s.readReplicaStatus(ctx, probes > 0, true)
		if err != nil {
			return "", err
		}
		seen, err := proofOfReplication(before, now, time.Since(began))
		if err != nil {
			return "", fmt.Errorf("replication from %s: %w", addr, err)
		}
		if seen != "" {
			return seen, nil
		}
		if !retry.Sleep(ctx, 100*time.Millisecond) {
			return "", fmt.Errorf("nothing came by replication from %s (receiver %s %s, applier %s): %w",
				addr, now.receiver, now.receiverError, now.applier, context.Cause(ctx))
		}
	}
}

// strongProofTimeout is how long Join waits for a row of failoverd.heartbeat before it accepts weaker proof that replication works.
const strongProofTimeout = 5 * time.Second

// proofOfReplication compares two states of a replica, and describes in seen what proves that replication works, or returns "" if nothing
// does yet. waited is the time between the states: at first only a new row of failoverd.heartbeat counts. An error means a stopped thread.
func proofOfReplication(before, now replicaStatus, waited time.Duration) (seen string, err error) {
	switch {
	case now.applierError != "":
		return "", fmt.Errorf("the applier stopped: %s", sqltext.ApplierErrorWithoutSecrets(0, now.applierError))
	case now.receiver == "OFF" && now.receiverError != "":
		return "", fmt.Errorf("the receiver stopped: %s", now.receiverError)
	case now.receiver != "ON" || now.applier != "ON":
		return "", nil
	case now.written > before.written:
		return "row of failoverd.heartbeat of " + now.written, nil
	case waited < strongProofTimeout:
		return "", nil
	case !before.executed.Contains(now.executed):
		return "transactions " + now.executed.Minus(before.executed).String(), nil
	case now.heartbeats > 0:
		return "heartbeat of the link, no transaction", nil
	}
	return "", nil
}

// readReplicaStatus reads gtid_executed, the heartbeat table if probes (the table exists) is set, and the replication threads if linked
// (replication is configured) is set.
func (s *Server) readReplicaStatus(ctx context.Context, probes, linked bool) (l replicaStatus, err error) {
	var executed string
	if err := s.db.QueryRowContext(ctx, executedSQL).Scan(&executed); err != nil {
		return l, err
	}
	if l.executed, err = gtidset.Parse(executed); err != nil {
		return l, err
	}
	if probes {
		if err := s.db.QueryRowContext(ctx, heartbeatSQL).Scan(&l.written); err != nil {
			return l, err
		}
	}
	if !linked {
		return l, nil
	}
	err = s.db.QueryRowContext(ctx, linkSQL).Scan(&l.receiver, &l.applier, &l.receiverError, &l.applierError, &l.heartbeats)
	return l, err
}
