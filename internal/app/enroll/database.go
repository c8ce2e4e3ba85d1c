package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/dump"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/pki"
)

// database is the host's MySQL server, and what it is to become.
type database struct {
	*host
	grant api.Grant
	unit  unit
	facts local.Facts
	start start
	// settings go into optionFile.
	settings   local.Settings
	optionFile string
}

// planDatabase adds the steps that bring the host's MySQL server into its product, and those of the dump service.
func (h *host) planDatabase(ctx context.Context, p *Plan, grant api.Grant) error {
	d := database{host: h, grant: grant}
	if err := d.inspect(ctx); err != nil {
		return err
	}
	var err error
	if d.start, err = startOf(d.facts, grant, h.Name, h.product); err != nil {
		return err
	}
	d.settings = local.ParseSettings(deploy.MyCnf).For(d.facts, h.Address, !d.unused())
	d.planUnits(p)
	d.planSettings(p)
	d.planData(p)
	p.start(guardUnit, true)
	p.add(d.start.joinText(h.product, grant.Master), d.join)
	if h.is(journal.DumpHost) {
		h.planDump(p, grant, d.facts)
	}
	return nil
}

// unused reports whether a restart of the server disturbs nobody.
func (d *database) unused() bool {
	return !d.grant.Known && !d.facts.InChain() && d.facts.Contents(users(d.grant)) == ""
}

// mysqlTimeout is how long MySQL may take to start, as after a clone.
const mysqlTimeout = 2 * time.Minute

// inspect finds the server's unit and option directory, and reads its facts.
func (d *database) inspect(ctx context.Context) (err error) {
	at := slices.IndexFunc([]unit{"mysql", "mysqld"}, func(u unit) bool {
		d.unit = u
		return u.installed(ctx) && u.property(ctx, "Id") == string(u)+".service" // and is no alias
	})
	dirs := []string{"/etc/mysql/mysql.conf.d", "/etc/mysql/conf.d", rpmOptionDir}
	dir := slices.IndexFunc(dirs, exists)
	if at < 0 || dir < 0 {
		return refusef("MySQL is not installed here: there is no unit mysql or mysqld, or none of %s", strings.Join(dirs, ", ")).
			WithHelp("install the package mysql-server, and give the same command again")
	}
	d.optionFile = dirs[dir] + "/zz-failoverd.cnf"
	for giveUp := time.Now().Add(mysqlTimeout); ; retry.Sleep(ctx, 500*time.Millisecond) {
		before := d.unit.property(ctx, "SubState")
		d.facts, err = d.mysql.Facts(ctx)
		now := d.unit.property(ctx, "SubState")
		runs, late := before == "running" && now == before, time.Now().After(giveUp) // one that stops answers too, and is read-only
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case runs && err == nil:
			return nil
		case now == before && (now == "dead" || now == "failed"), late && !runs:
			return refusef("the unit %s does not run: it is in the state %s", d.unit, now).
				WithHelp("\"systemctl start %s\" starts it; \"journalctl -u %[1]s\" says why it stopped", d.unit)
		case runs && (!d.grant.Known || late): // a server of the inventory may be in the midst of a clone
			return refusef("root cannot log in to MySQL: %v", err).WithHelp("\"mysql\" must log in as root without asking, here and " +
				"at each stop of the server: write user and password into the section [client] of ~root/.my.cnf, with mode 0600")
		}
		d.console.Waits("MySQL starts or stops, and does not answer yet")
	}
}

const (
	rpmOptionFile = "/etc/my.cnf"
	rpmOptionDir  = "/etc/my.cnf.d"
)

// planUnits adds the steps that write the guard's settings and the drop-ins of mysqld's unit.
func (d *database) planUnits(p *Plan) {
	files := []file{d.unit.dropIn("failoverd", deploy.StopDropIn), d.unit.dropIn("failoverd-rewind", deploy.RewindDropIn)}
	if dir := filepath.Clean(d.facts.Variables["datadir"]); dir != "/var/lib/mysql" {
		files = append(files, guardUnit.dropIn("enroll", header+"[Service]\nExecStart=\nExecStart=failoverd guard --datadir "+unitWord(dir)+"\n"))
	}
	role := journal.DatabaseHost
	if d.is(journal.DumpHost) {
		role = journal.DumpHost
	}
	d.configure(p, role, file{etc("guard.env"), fmt.Sprintf("%sFAILOVERD_ENDPOINTS=%s\nFAILOVERD_CA=%s\nFAILOVERD_CERT=%s\nFAILOVERD_KEY=%s\n",
		header, watchersFile, caFile, etc("guard.crt"), etc("guard.key")), public})
	p.write(files...)
	if main, err := os.ReadFile(rpmOptionFile); err == nil && filepath.Dir(d.optionFile) == rpmOptionDir &&
		!strings.Contains("\n"+string(main), "\n!includedir "+rpmOptionDir) {
		p.write(file{rpmOptionFile, string(main) + "\n!includedir " + rpmOptionDir + "\n", public}) // Oracle's packages read no directory
	}
}

// options returns the option file with these settings.
func (d *database) options(settings local.Settings) file {
	return file{d.optionFile, header + "# deploy/my.cnf explains each setting. Put your own into another file.\n" + settings.Group(), public}
}

// planSettings adds the steps that give the server its settings, now and for the next start. A server in use is restarted only if it
// must be.
func (d *database) planSettings(p *Plan) {
	changes := d.settings.Changes(d.facts)
	if d.unused() {
		changes.Restart, changes.Later = append(changes.Restart, changes.Later...), nil
	}
	if !d.facts.HasGTIDs() {
		p.add("switch GTIDs on, while clients go on writing", func(ctx context.Context) error {
			return d.mysql.EnableGTIDs(ctx, d.facts, d.console.Waits)
		})
	}
	if len(changes.Online)+len(changes.Plugins)+len(changes.Persisted) > 0 {
		what := slices.Concat(changes.Online, pluginsOf(changes))
		p.add("set in the running MySQL: "+cmp.Or(what.String(), "no persisted "+strings.Join(changes.Persisted, ", ")),
			func(ctx context.Context) error { return d.mysql.Apply(ctx, d.facts, changes) })
	}
	if len(changes.Restart) > 0 {
		p.Restarts = true
		first := d.settings
		if d.start == firstServer { // no watcher would make it writable again
			first = first.Writable()
		}
		p.add("restart MySQL, for "+changes.Restart.String(), func(ctx context.Context) error { return d.restart(ctx, first) })
	}
	p.add("write "+d.optionFile+", so that MySQL starts read-only with these settings", func(ctx context.Context) error {
		if err := d.options(d.settings).write(); err != nil {
			return err
		}
		if err := d.unit.systemctl(ctx, "reload"); err != nil { // the drop-ins leave their marks for doctor
			return err
		}
		return d.mysql.StartReadOnly(ctx)
	})
	if len(changes.Later) > 0 {
		p.note("These settings take effect at MySQL's next start: %s.", changes.Later)
	}
}

func pluginsOf(changes local.Changes) (settings local.Settings) {
	for _, plugin := range changes.Plugins {
		name, _, _ := strings.Cut(plugin, "=")
		settings = append(settings, local.Setting{Name: "plugin", Value: name})
	}
	return settings
}

// restart starts MySQL anew with the settings, and sees that they have taken effect.
func (d *database) restart(ctx context.Context, settings local.Settings) error {
	if err := d.options(settings).write(); err != nil {
		return err
	}
	d.console.Waits("MySQL restarts")
	if err := d.unit.systemctl(ctx, "restart"); err != nil {
		return err
	}
	facts, err := d.mysql.Facts(ctx)
	if err != nil {
		return err
	}
	if left := settings.Changes(facts).Restart; len(left) > 0 {
		return fmt.Errorf("MySQL still lacks %s: a later option file or its command line wins over %s", left, d.optionFile)
	}
	return nil
}

// planData adds the steps that write to the server: accounts, and the marks in its GTID set.
func (d *database) planData(p *Plan) {
	accounts := conn.Accounts{Probe: conn.Account(d.grant.Probe), Control: conn.Account(d.grant.Control),
		Replication: conn.Account(d.grant.Replication)}
	names := strings.Join(users(d.grant), ", ")
	switch {
	case d.start == emptyServer:
		p.add("make the empty MySQL read-only, and create failoverd's accounts there", func(ctx context.Context) error {
			return d.mysql.ReadyForClone(ctx, accounts, users(d.grant))
		})
	case d.start == firstServer, d.facts.Source == "" && d.facts.Writable() && !d.facts.HasAccount(d.grant.Dump.User):
		p.add("create the accounts "+names, func(ctx context.Context) error {
			if err := d.mysql.CreateAccounts(ctx, d.facts, accounts, dump.Grants(conn.Account(d.grant.Dump)), d.grant.Dump.Password); err != nil {
				return err
			}
			return d.checkLogins(ctx)
		})
	}
	if d.start != firstServer {
		return
	}
	// A replica that is only disconnected needs an account, and a server from before GTIDs has none that could go on.
	if !d.facts.HasOrigin() && !d.facts.InChain() && (d.unused() || d.facts.Variables["gtid_executed"] == "" || !d.facts.HasGTIDs()) {
		p.add("mark the data that is older than the binary log, so that every replica gets it by a clone", func(ctx context.Context) error {
			return d.mysql.MarkOrigin(ctx, d.facts)
		})
	}
	if len(d.facts.NotInnoDB) > 0 {
		p.note("No new server can be cloned from this one until these tables are InnoDB: %s.", strings.Join(d.facts.NotInnoDB, ", "))
	}
	p.note("From now on MySQL starts read-only. Until \"failoverd mode %s auto\", run SET GLOBAL read_only = OFF after a restart.", d.product)
}

// checkLogins finds accounts that were there before, with other passwords. What else keeps the watchers out, they say themselves.
func (d *database) checkLogins(ctx context.Context) error {
	for _, account := range []api.Account{d.grant.Probe, d.grant.Control, d.grant.Replication, d.grant.Dump} {
		login := conn.Login{Addr: net.JoinHostPort(d.Address, d.facts.Variables["port"]), Account: conn.Account(account)}
		if _, err := conn.MissingGrants(ctx, login, nil); conn.Denied(err) {
			return refusef("the account %s cannot log in with the watchers' password: %v", account.User, err).
				WithHelp("if it is left from another installation that no longer runs, DROP USER it")
		}
	}
	return nil
}

const (
	// joinEvery is how often the leader is asked how far the server is.
	joinEvery = 300 * time.Millisecond
	// refusalTimeout is how long a refusal is retried. Most reasons pass, such as a status probe that is not there yet.
	refusalTimeout = 20 * time.Second
)

// join asks the leader to take the server in, until it is in its product.
func (d *database) join(ctx context.Context) error {
	c, err := client(pki.RoleGuard)
	if err != nil {
		return err
	}
	var refusedSince time.Time
	for giveUp := time.Now().Add(d.Wait); retry.Sleep(ctx, joinEvery); {
		now, err := c.EnrollServer(ctx, api.EnrollServerRequest{Port: d.facts.Port(), Empty: d.start == emptyServer})
		refusal, refused := errors.AsType[*api.Error](err)
		switch {
		case api.IsRetryable(err):
			now.Text = err.Error()
		case refused && refusal.Code != api.Forbidden && refusal.Code != api.BadRequest:
			if refusedSince = cmp.Or(refusedSince, time.Now()); time.Since(refusedSince) > refusalTimeout {
				return err
			}
			now.Text = err.Error()
		case err != nil:
			return err
		case now.State == api.Admitted:
			d.outcome = append(d.outcome, now.Text+".")
			return nil
		case now.State == api.AdmissionBlocked:
			return refusef("%s", now.Text).WithHelp("%s", now.Help)
		default:
			refusedSince = time.Time{}
		}
		if time.Now().After(giveUp) {
			return api.Errorf(api.UnknownOutcome, "not finished after %s: %s", d.Wait, now.Text)
		}
		d.console.Waits(now.Text)
	}
	return ctx.Err()
}
