package changes

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// A replay's source listens at one of these ports. Red Hat's SELinux policy lets mysqld connect to them, and a firewall can name them.
const firstPort, lastPort = 63132, 63164

// callBackTimeout is how long a server may take to connect to a replay's source.
const callBackTimeout = 10 * time.Second

// listenForReplica listens at the first free port of the range.
func listenForReplica(host string) (net.Listener, error) {
	for port := firstPort; port <= lastPort; port++ {
		if listener, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port))); !errors.Is(err, syscall.EADDRINUSE) {
			return listener, err
		}
	}
	return nil, fmt.Errorf("the replay needs one of the ports %d to %d at %s, and all are in use", firstPort, lastPort, host)
}

// checkCallBack lets the server connect to this machine as it will for the replay. It leaves a server alone that has a source or
// data: the load refuses that one, or continues.
func (p *Player) checkCallBack(ctx context.Context, db *sql.DB) (err error) {
	var unused bool
	if err := db.QueryRowContext(ctx, unusedSQL).Scan(&unused); err != nil || !unused {
		return err
	}
	host, err := localIPFor(ctx, p.config.Addr)
	if err != nil {
		return err
	}
	listener, err := listenForReplica(host)
	if err != nil {
		return err
	}
	defer listener.Close()
	r := &replay{db: db}
	if err := r.exec(ctx, stopReplicaSQL); err != nil { // of a check that was killed
		return err
	}
	link := fmt.Sprintf(changeSourceSQL, listener.Addr().(*net.TCPAddr).Port, 0)
	if _, err := db.ExecContext(ctx, link, host, binlog.ReplayUser, "", ""); err != nil {
		return fmt.Errorf("the server does not take this program as its source: %w", err)
	}
	defer func() {
		listener.Close()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		defer cancel()
		err = errors.Join(err, r.exec(ctx, stopReplicaSQL, forgetSourceSQL))
	}()
	if err := r.exec(ctx, startReceiverSQL); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(ctx, callBackTimeout)
	defer cancel()
	context.AfterFunc(waiting, func() { listener.Close() })
	if call, err := listener.Accept(); err == nil {
		return call.Close()
	} else if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("nothing was loaded, for the server cannot connect to %s, where it would read the binary log. Open the TCP ports "+
		"%d to %d of this host for it, or run the restore on the server's own host", listener.Addr(), firstPort, lastPort)
}
