package dump

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

const (
	// applierStopTimeout bounds the wait for the transaction that is being applied.
	applierStopTimeout = 10 * time.Second
	// longTransaction is the age from which the snapshot waits for a transaction to end before it stops the applier. STOP REPLICA may roll the
	// transaction back, and the applier would then restart it after each attempt.
	longTransaction = time.Second
	// maxApplierPause is how long the server keeps an applier stopped if this client hangs.
	maxApplierPause = 10 * time.Second
	// applierStartTimeout bounds the wait for START REPLICA.
	applierStartTimeout = time.Minute
)

// awaitLongTransaction waits until no replication applier is in a long transaction. within limits the wait. At that limit it fails if a
// single transaction has lasted all the time, and returns nil if there were several in a row.
func awaitLongTransaction(ctx context.Context, cfg mysql.Config, s *session, within time.Duration) error {
	for began := time.Now(); ; {
		rows, err := s.rows(ctx, applyingSQL)
		if err != nil || len(rows) == 0 {
			return err
		}
		micros, _ := strconv.ParseInt(rows[0][1], 10, 64) // NULL while it begins
		age, waited := time.Duration(micros)*time.Microsecond, time.Since(began) >= within
		switch {
		case age < longTransaction, waited && age < within:
			return nil
		case waited:
			return fmt.Errorf("the applier of %s has been in transaction %s for %s, and was left running; SHOW PROCESSLIST there shows what "+
				"it does: %w", cfg.Addr, rows[0][0], age.Round(time.Second), ErrBusy)
		}
		if !retry.Sleep(ctx, 50*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
}

// applierPause is a short stop of a server's appliers. The server gets STOP REPLICA and START REPLICA in one request, with a wait for a
// named lock between them. So the server starts the applier by itself when the holder of that lock is killed, frozen or cut off.
type applierPause struct {
	cfg      mysql.Config
	gate     *session // holds the named locks
	channels []*pausedChannel
	since    time.Time // when the first STOP REPLICA was sent
}

// pausedChannel is the running STOP REPLICA … START REPLICA request of one replication channel.
type pausedChannel struct {
	name    string
	session *session
	stopped chan struct{} // closed when the applier has stopped
	ended   chan struct{} // closed when the request has ended, with err
	err     error
}

// begin stops every running applier. The caller must call end, even if begin fails.
func (p *applierPause) begin(ctx context.Context, s *session) error {
	running, err := s.rows(ctx, appliersSQL)
	if err != nil {
		return fmt.Errorf("state of the appliers: %w", err)
	}
	if len(running) == 0 {
		return nil
	}
	if p.gate, err = connect(ctx, p.cfg); err != nil {
		return err
	}
	for i, row := range running {
		lock := sqltext.String(fmt.Sprintf("failoverd.pause.%d.%d", p.gate.conn.GetConnectionID(), i))
		if err := p.gate.exec(ctx, fmt.Sprintf(lockSQL, lock)); err != nil {
			return err
		}
		if err := p.stopChannel(ctx, row[0], lock); err != nil {
			return wrapLockError("stop the applier", err)
		}
	}
	return nil
}

// stopChannel sends STOP REPLICA … START REPLICA for one channel, and waits until its applier has stopped. lock is the quoted GET_LOCK name
// that the server waits for between the two statements.
func (p *applierPause) stopChannel(ctx context.Context, channel, lock string) error {
	s, err := connect(ctx, p.cfg, gomysql.CLIENT_MULTI_STATEMENTS, gomysql.CLIENT_MULTI_RESULTS)
	if err != nil {
		return err
	}
	if len(p.channels) == 0 {
		p.since = time.Now()
	}
	c := &pausedChannel{name: channel, session: s, stopped: make(chan struct{}), ended: make(chan struct{})}
	p.channels = append(p.channels, c)
	go c.run(fmt.Sprintf(pauseSQL, sqltext.String(channel), lock, int(maxApplierPause.Seconds())))
	select {
	case <-c.stopped:
		return nil
	case <-c.ended:
		return c.err
	case <-time.After(applierStopTimeout):
		return fmt.Errorf("the applier of %s did not finish its transaction within %s, and goes on by itself: %w", p.cfg.Addr, applierStopTimeout,
			ErrBusy)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// run sends request, the STOP REPLICA … START REPLICA statements, and reads its answers. It returns when the session is closed, at the
// latest.
func (c *pausedChannel) run(request string) {
	defer close(c.ended)
	answers := 0
	_, err := c.session.conn.ExecuteMultiple(request, func(_ *gomysql.Result, err error) {
		if answers++; answers == 1 && err == nil {
			close(c.stopped)
		}
		c.err = withoutStack(err)
	})
	c.err = errors.Join(c.err, err)
}

// end resumes the appliers and returns how long they were stopped. It completes even if ctx is cancelled.
func (p *applierPause) end(ctx context.Context) (time.Duration, error) {
	if p.gate != nil {
		p.gate.close()
	}
	if len(p.channels) == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), applierStartTimeout, errors.New("it did not start in time"))
	defer cancel()
	var errs []error
	for _, c := range p.channels {
		if err := c.awaitStart(ctx, p.cfg); err != nil {
			errs = append(errs, fmt.Errorf("the applier of channel %q of %s was stopped for a snapshot and could not be started again; run "+
				"START REPLICA there: %w", c.name, p.cfg.Addr, err))
		}
		c.session.close()
	}
	return time.Since(p.since), errors.Join(errs...)
}

// awaitStart waits until the STOP REPLICA … START REPLICA request ends. If somebody killed the request, a new session starts the applier.
func (c *pausedChannel) awaitStart(ctx context.Context, cfg mysql.Config) error {
	select {
	case <-c.stopped:
	default:
		return nil // it was refused, or the server is still at it and needs no client for the rest
	}
	select {
	case <-c.ended:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if c.err == nil {
		return nil
	}
	s, err := connect(ctx, cfg)
	if err != nil {
		return err
	}
	defer s.close()
	return s.exec(ctx, fmt.Sprintf(startApplierSQL, sqltext.String(c.name)))
}
