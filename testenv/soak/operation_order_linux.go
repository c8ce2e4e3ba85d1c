package soak

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/testenv"
)

func ordering(line string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error { return r.command(ctx, wordsOf(line)...) }
}

// insisting is for a command that must not be left half done.
func insisting(line string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		return watch(ctx, r.meanwhile(line, r.insistOn(line, func() {})))
	}
}

// inAnotherTerminal is for a command that takes a while, and is not repeated.
func inAnotherTerminal(line string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		return watch(ctx, r.meanwhile(line, r.once(line, r.repeating(line))))
	}
}

// once returns a task whose failure is only noted.
func (r *round) once(what string, t task) task {
	return func(ctx context.Context) error {
		if err := t(ctx); err != nil {
			r.skip(what, err)
		}
		return nil
	}
}

func atDumpHost(script string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		m := r.hosts.dumpHost()
		if !slices.Contains(r.hosts.present(), m) {
			if err := r.awaitAllHosts(ctx); err != nil {
				return err
			}
		}
		what := fmt.Sprintf("%.40s", script)
		return watch(ctx, r.meanwhile(what, r.once(what, func(ctx context.Context) error { return r.typeAt(ctx, m.Host, script) })))
	}
}

// encryptAnew leaves the dump service with a key that it has made itself, as at a site whose backups began in clear.
const encryptAnew = `sed -i '/^encryption:/d' /etc/failoverd/dump.yaml
	failoverd backup run --weaken encryption; failoverd backup run --encrypt; systemctl restart failoverd-dump`

const addReceiver = `echo http://127.0.0.1:9/ | failoverd notify add soak --replace --url-file -; failoverd notify remove soak`

const revokeToken = `failoverd token create --role web --product shop >/dev/null 2>&1
	failoverd token revoke $(failoverd token ls -o json | jq -r 'map(select(.roles == ["web"])) | max_by(.expires) | .id')`

const revokeLeaver = `cd /mnt/desk; name=leaver-$EPOCHSECONDS; failoverd tls cert --role operator --name $name
	failoverd tls revoke $name.crt --yes --reason soak`

// forAWhile gives one order, and later the one that ends it.
func forAWhile(now, later string) action {
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		err := r.command(ctx, wordsOf(now)...)
		if !changedNothing(err) {
			r.meanwhile(later, pauseFor(lostFor), r.repeating(later))
		}
		return err
	}
}

func (r *round) maintainAWhile(ctx context.Context, s *testenv.Server) error {
	r.meanwhile("the maintenance of "+s.Name, pauseFor(lostFor), r.endMaintenance(s))
	return r.command(ctx, "server", "maintenance", product, s.Name, "--reason", "soak", "--yes", "--wait", "20s")
}

func (r *round) rebuild(ctx context.Context, s *testenv.Server) error {
	if err := r.maintainAWhile(ctx, s); err != nil {
		return err
	}
	return r.command(ctx, "server", "rebuild", product, s.Name, "--yes", "--wait", "0")
}

func (r *round) forceFailover(ctx context.Context, m *machine) error {
	if err := r.command(ctx, "pause", product, "--reason", "soak"); err != nil {
		return err
	}
	r.meanwhile("the end of the pause", pauseFor(lostFor), r.repeating("resume shop"))
	return errors.Join(r.typeAt(ctx, m.Host, "systemctl stop $UNIT"), testenv.Pause(ctx, visible),
		r.command(ctx, "failover", product, "--yes", "--reason", "soak", "--wait", "20s"), r.typeAt(ctx, m.Host, "systemctl start $UNIT"))
}

// pauseTwice sees that a second person does not end the first one's pause without knowing.
func (r *round) pauseTwice(ctx context.Context, _ *testenv.Server) error {
	if err := r.command(ctx, "pause", product, "--reason", "first"); err != nil {
		return err
	}
	r.meanwhile("the end of the pause", pauseFor(attention), r.repeating("resume shop"))
	_ = r.command(ctx, "pause", product, "--reason", "second", "--for", "30m") // it may be refused
	p, err := r.status(ctx)
	if err == nil && p.Pause != nil && !p.Pause.Until.IsZero() {
		r.findf(ordersKept, "a pause without an end was replaced by one of 30 minutes")
	}
	return err
}

const switchOver = "switchover shop --yes --wait 20s"

func (r *round) switchOverTwice(ctx context.Context, _ *testenv.Server) error {
	return together(ctx, r.repeating(switchOver), r.repeating(switchOver))
}

func (r *round) restartInSwitchover(ctx context.Context, m *machine) error {
	return together(ctx, r.repeating(switchOver), func(ctx context.Context) error { return r.typeAt(ctx, m.Host, "systemctl restart $UNIT") })
}

func together(ctx context.Context, a, b task) error {
	var errA, errB error
	var both sync.WaitGroup
	both.Go(func() { errA = a(ctx) })
	both.Go(func() { errB = b(ctx) })
	both.Wait()
	return errors.Join(errA, errB)
}

// killSession ends a transaction that somebody has left open. Its change must not stay.
func (r *round) killSession(ctx context.Context, s *testenv.Server) error {
	ctx, cancel := context.WithTimeout(ctx, standstill)
	defer cancel()
	conn, err := r.hosts.proxy.Conn(ctx)
	if err != nil {
		return errors.Join(errNotDone, err)
	}
	defer conn.Raw(func(any) error { return driver.ErrBadConn })
	var session string
	_, began := conn.ExecContext(ctx, "BEGIN")
	if err := errors.Join(began, conn.QueryRowContext(ctx, "SELECT CONNECTION_ID()").Scan(&session)); err != nil {
		return errors.Join(errNotDone, err)
	}
	if _, err := conn.ExecContext(ctx, "UPDATE shop.invoices SET cents = 1"); err != nil {
		return errors.Join(errNotDone, err)
	}
	return r.command(ctx, "kill", product, s.Name, session, "--reason", "soak")
}
