package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// action is what a row of a table does.
type action = func(*round, context.Context, *testenv.Server) error

// onHost is for what a person does at a server's host. While that is away, they do it at another.
func onHost(do func(*round, context.Context, *machine) error) action {
	return func(r *round, ctx context.Context, s *testenv.Server) error {
		m, present := r.hosts.machine(s.Name), r.hosts.present()
		if !slices.Contains(present, m) {
			m = oneOf(r.chance, present...)
		}
		return do(r, ctx, m)
	}
}

// takingAway is for what takes a server's host away for a while. A common site lacks one host at a time, so it waits for the others.
// The operation must give the host back.
func takingAway(do func(*round, context.Context, *machine) error) action {
	return func(r *round, ctx context.Context, s *testenv.Server) error {
		if err := r.awaitAllHosts(ctx); err != nil {
			return err
		}
		m := r.hosts.machine(s.Name)
		r.hosts.setAway(m, true)
		return do(r, ctx, m)
	}
}

func typing(script string) action {
	return onHost(func(r *round, ctx context.Context, m *machine) error { return r.typeAt(ctx, m.Host, script) })
}

// upgradeMySQL does what a package's scripts do. The platforms' MySQL is no package.
const upgradeMySQL = `systemctl stop $UNIT; program=$(realpath /usr/sbin/mysqld)
	cp --archive $program $program.new; mv $program.new $program; systemctl daemon-reload; systemctl start $UNIT`

// awayAtMost is how long a host's replacement takes on a machine that is busy with other seeds.
const awayAtMost = 3 * time.Minute

func (r *round) awaitAllHosts(ctx context.Context) error {
	err := testenv.Poll(ctx, awayAtMost, func(context.Context) error {
		if len(r.hosts.present()) < len(r.hosts.machines) {
			return errors.New("another host is away")
		}
		return nil
	})
	if err != nil {
		return errors.Join(errNotDone, err)
	}
	return nil
}

// isBack is the last task of an operation that has taken a host away.
func (r *round) isBack(m *machine) task {
	return func(context.Context) error {
		r.hosts.setAway(m, false)
		return nil
	}
}

func (r *round) reboot(ctx context.Context, m *machine) error {
	reboot := func(ctx context.Context) error { return r.act(func() error { return m.Reboot(ctx) }) }
	return watch(ctx, r.meanwhile("the reboot of "+m.Name, reboot, r.awaitStarted(m), r.isBack(m)))
}

func (r *round) awaitStarted(m *machine) task {
	return func(ctx context.Context) error { return r.act(func() error { return m.AwaitStarted(ctx) }) }
}

func (r *round) killMySQL(ctx context.Context, m *machine) error {
	return r.typeAt(ctx, m.Host, "systemctl kill --signal KILL --kill-whom main $UNIT")
}

// cutPower switches a host that was taken away off, and on again after a while.
func (r *round) cutPower(ctx context.Context, m *machine, d time.Duration) (at time.Time, err error) {
	r.excuseDoubts()
	at = time.Now()
	err = m.PowerOff(ctx)
	boot := func(ctx context.Context) error { return r.act(func() error { return m.Boot(ctx) }) }
	r.meanwhile("the return of "+m.Name, pauseFor(d), boot, r.awaitStarted(m), r.isBack(m))
	return at, err
}

func (r *round) dipPower(ctx context.Context, m *machine) error {
	_, err := r.cutPower(ctx, m, 0)
	return err
}

// tryStatusOnHosts gives status the time to know of the operation before.
func (r *round) tryStatusOnHosts(ctx context.Context, s *testenv.Server) error {
	if err := r.awaitAllHosts(ctx); err != nil {
		return err
	}
	_ = testenv.Pause(ctx, time.Until(r.changed.Add(factsAge))) // tryStatus sees the end of ctx
	return r.tryStatus(ctx, s)
}

// replaceLost gives up a lost host, unless the writes wait for it.
func (r *round) replaceLost(ctx context.Context, m *machine) error {
	r.excuseDoubts()
	err := m.PowerOff(ctx)
	if _, back := r.awaitWrites(ctx, time.Now(), standstill); !back || err != nil {
		r.meanwhile("the return of "+m.Name, m.Boot, r.awaitStarted(m), r.isBack(m))
		return errors.Join(errors.New("writes wait for it, so it is repaired"), err)
	}
	err = r.command(ctx, "server", "mark-dead", product, m.Name, "--reason", "soak", "--yes", "--wait", "0")
	r.replace(m)
	return err
}

func (r *round) replaceRetired(ctx context.Context, m *machine) error {
	if err := r.command(ctx, "host", "remove", m.Name, "--yes"); changedNothing(err) {
		r.hosts.setAway(m, false)
		return err
	}
	leave := func(ctx context.Context) error { return r.typeAt(ctx, m.Host, "failoverd leave --yes") }
	r.replace(m, r.repeating("host remove "+m.Name+" --yes"), leave, m.PowerOff)
	return nil
}

func (r *round) repeating(line string) task {
	return func(ctx context.Context) error { return r.longCommand(ctx, wordsOf(line)...) }
}

// replace puts a new machine in the place of one that the tasks leave switched off.
func (r *round) replace(m *machine, before ...task) {
	g := r.hosts
	var token string
	createToken := func(ctx context.Context) (err error) {
		token, err = r.token(ctx, "--replace", m.Name)
		return err
	}
	install := func(ctx context.Context) error {
		_, err := g.site.Install(ctx, g.deb, m.Host)
		return errors.Join(err, r.converge(ctx, m))
	}
	enroll := func(ctx context.Context) error { return r.typeAt(ctx, m.Host, "failoverd enroll --yes "+token) }
	r.meanwhile("the replacement of "+m.Name, append(before, createToken, m.Replace, install, enroll, r.isBack(m))...)
}

// reinit damages a replica's data so that MySQL cannot start.
func (r *round) reinit(ctx context.Context, m *machine) error {
	if !r.load.flows() || !r.product().Protected || r.inSeat(master) == m.mysql {
		r.hosts.setAway(m, false)
		return fmt.Errorf("%w: it may have the only copy of a write", errNotDone)
	}
	err := r.typeAt(ctx, m.Host, "systemctl stop $UNIT; truncate --size 0 /var/lib/mysql/mysql.ibd; systemctl start --no-block $UNIT")
	reinit := func(ctx context.Context) error {
		return r.typeAt(ctx, m.Host, "failoverd server reinit --yes --accept-data-loss")
	}
	r.meanwhile("the new data of "+m.Name, pauseFor(attention), reinit, r.isBack(m))
	return err
}

// siteCA is the site's own authority, which failoverd does not know.
var siteCA = testenv.NewCA("the site's CA", nil)

func (r *round) renewCertificate(ctx context.Context, m *machine) error {
	return r.installCertificate(ctx, m, siteCA.Issue(m.Address))
}

func (r *round) expireCertificate(ctx context.Context, m *machine) error {
	r.meanwhile("the renewal at "+m.Name, pauseFor(lostFor), func(ctx context.Context) error { return r.renewCertificate(ctx, m) })
	return r.installCertificate(ctx, m, siteCA.IssueUntil(time.Now().Add(2*time.Second), m.Address)) // MySQL loads none that has ended
}

func (r *round) pinCertificate(ctx context.Context, m *machine) error {
	return errors.Join(r.renewCertificate(ctx, m), r.command(ctx, "tls", "unverify", product, m.Name, "--reason", "soak"))
}

func (r *round) installCertificate(ctx context.Context, m *machine, c *testenv.Certificate) error {
	return r.act(func() error {
		for name, content := range map[string][]byte{"ca.pem": siteCA.PEM(), "server-cert.pem": c.PEM(), "server-key.pem": c.KeyPEM()} {
			path, err := m.Path(dataDir + name)
			if err != nil {
				return err
			}
			if err := os.WriteFile(path, content, 0o644); err != nil {
				return err
			}
		}
		return asRoot(ctx, m.mysql, "SET SESSION sql_log_bin = OFF; ALTER INSTANCE RELOAD TLS")
	})
}
