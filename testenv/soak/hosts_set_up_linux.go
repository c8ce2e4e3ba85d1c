package soak

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/hosts"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

// viaProxy names the pool of the web server's proxy.
const viaProxy = "proxy"

// dba is the account with which the DBA's commands write at the master.
var dba = testenv.Account{User: "dba", Password: "Dba-secret-1"}

func createAccount(a testenv.Account, on string) []string {
	return []string{fmt.Sprintf("CREATE USER IF NOT EXISTS %s IDENTIFIED BY '%s'", a.User, a.Password), "GRANT " + on + " TO " + a.User}
}

// startHosts sets a site up as the manual says, while its application writes.
func (d *deployment) startHosts(ctx context.Context, sh shape) error {
	r := &round{deployment: d}
	install, err := d.bootHosts(ctx, sh)
	if err != nil {
		return err
	}
	// This comes first, for init waits until MySQL has run for a minute.
	if err := each(d.hosts.machines, func(m *machine) error { return r.converge(ctx, m) }); err != nil {
		return err
	}
	if err := errors.Join(d.hosts.bootWebServer(ctx), d.startPlainServers(ctx, install)); err != nil {
		return err
	}
	var target atomic.Value
	target.Store(d.hosts.machines[0].Name)
	if err := r.openShop(ctx, func() string { return target.Load().(string) }); err != nil {
		return err
	}
	d.busy.Go(func() { d.load.run(ctx) })
	if err := r.enter(ctx); err != nil {
		return fmt.Errorf("%w\n%s", err, d.timeline())
	}
	target.Store(viaProxy)
	d.look(ctx)
	d.busy.Go(func() { d.observe(ctx) })
	return nil
}

// bootHosts returns when the hosts run, with the package. It also returns their MySQL.
func (d *deployment) bootHosts(ctx context.Context, sh shape) (install testenv.Install, err error) {
	progress := func(text string) { d.notef("%s", text) }
	platform, err := hosts.PlatformOfSeries(cmp.Or(os.Getenv("FAILOVERD_SERIES"), "8.4"))
	if err != nil {
		return install, err
	}
	if install, err = testenv.CondaSeries(ctx, platform.Series, progress); err != nil {
		return install, err
	}
	g := &hostsGround{drifted: sh.drifted, want: firstWanted()}
	if sh.release == "" {
		g.deb, err = hosts.Package(ctx, progress)
	} else {
		g.deb, err = hosts.PackageOf(ctx, sh.release, progress)
	}
	if err != nil {
		return install, err
	}
	if g.site, err = hosts.Up(ctx, platform, g.deb, progress); err != nil {
		return install, err
	}
	d.hosts, d.ground = g, g
	for _, h := range g.site.Hosts[:sh.servers] {
		mysql, err := h.MySQL(install)
		if err != nil {
			return install, err
		}
		g.machines = append(g.machines, &machine{Host: h, mysql: mysql})
	}
	for _, unused := range g.site.Hosts[sh.servers:] {
		err = errors.Join(err, unused.PowerOff(ctx))
	}
	g.site.Hosts = g.site.Hosts[:sh.servers]
	return install, errors.Join(err, g.dumpHost().OpenAsDumpServer(ctx))
}

func (g *hostsGround) bootWebServer(ctx context.Context) (err error) {
	if g.web, err = g.site.BootWebServer(ctx); err != nil {
		return err
	}
	_, err = g.site.Install(ctx, g.deb, g.web)
	return err
}

// startPlainServers starts the twin, and the server for restores.
func (d *deployment) startPlainServers(ctx context.Context, install testenv.Install) (err error) {
	forTwin, forReader := twin.Options(), readerOptions()
	forTwin.Servers[0].Mysqld, forReader.Servers[0].Mysqld = install.Mysqld, install.Mysqld
	if d.twin, err = twin.New(ctx, forTwin); err != nil {
		return err
	}
	if d.readers, err = testenv.NewChain(ctx, forReader); err != nil {
		return err
	}
	d.dir = d.readers.Dir
	d.hosts.safe = filepath.Join(d.dir, "identity.txt")
	return d.twin.Run(ctx, twin.LoadZones...)
}

// openShop makes the site as it was before failoverd: one server in use, or an old chain.
func (r *round) openShop(ctx context.Context, target func() string) (err error) {
	g := r.hosts
	first := g.machines[0].mysql
	if g.drifted {
		if err := g.linkByPosition(ctx); err != nil {
			return err
		}
	}
	if err := twin.Run(ctx, first, slices.Concat([]string{"CREATE DATABASE shop"}, createAccount(testenv.Accounts.App, "ALL ON shop.*"),
		createAccount(dba, "ALL ON *.*"), twin.Shop, twin.LoadZones)...); err != nil {
		return err
	}
	pools := map[string]*sql.DB{}
	for name, addr := range map[string]string{first.Name: first.Addr(), viaProxy: "127.0.0.1:6446"} {
		if pools[name], err = testenv.Open(g.dial(), addr, testenv.Accounts.App, testenv.Database); err != nil {
			return err
		}
	}
	g.proxy = pools[viaProxy]
	if r.load, err = newLoad(ctx, first, pools, target); err != nil {
		return err
	}
	r.load.buys, r.load.calm = true, true
	if !g.drifted {
		return nil
	}
	return each(g.machines[1:], func(m *machine) error {
		err := testenv.Poll(ctx, catchUpAtMost, func(ctx context.Context) error { return ledger.SameData(ctx, first, m.mysql) })
		return errors.Join(err, asRoot(ctx, m.mysql, "SET SESSION sql_log_bin = OFF; "+loseInvoices.do+"; SET PERSIST read_only = ON"))
	})
}

// linkByPosition lets all servers replicate from the first, without GTIDs.
func (g *hostsGround) linkByPosition(ctx context.Context) error {
	first := g.machines[0]
	at, err := column(ctx, first.mysql, `SELECT CONCAT("SOURCE_LOG_FILE = '", LOCAL->>'$.binary_log_file', "', SOURCE_LOG_POS = ",
		LOCAL->>'$.binary_log_position') FROM performance_schema.log_status`)
	if err != nil {
		return err
	}
	account := testenv.Account{User: "old_repl", Password: "Repl-secret-1"}
	if err := twin.Run(ctx, first.mysql, createAccount(account, "REPLICATION SLAVE ON *.*")...); err != nil {
		return err
	}
	return each(g.machines[1:], func(m *machine) error {
		return asRoot(ctx, m.mysql, fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_USER = '%s', SOURCE_PASSWORD = '%s', "+
			"GET_SOURCE_PUBLIC_KEY = 1, %s; START REPLICA", first.Address, account.User, account.Password, at[0]))
	})
}

// enter types the commands of Getting started.
func (r *round) enter(ctx context.Context) error {
	g := r.hosts
	first := g.machines[0]
	if err := r.typeAt(ctx, first.Host, `export $KEYS
		failoverd init --yes --product shop --store "$STORE" --no-tokens
		mkdir /mnt/desk; cd /mnt/desk; cp /etc/failoverd/{ca.crt,ca.key,identity.txt} /usr/bin/failoverd .
		failoverd tls cert --role operator --name dba`); err != nil {
		return err
	}
	if err := r.openDesk(); err != nil {
		return err
	}
	for _, m := range g.machines[1:] {
		if err := r.enroll(ctx, m.Host, "--product", product, "--role", g.rolesOf(m)); err != nil {
			return err
		}
	}
	err := r.enroll(ctx, g.web, "--product", product, "--role", "web")
	if err != nil {
		return err
	}
	for range 20 { // the dump service must have reported its key
		err = r.command(ctx, "backup", "identity", product, g.safe)
		if err == nil {
			return r.longCommand(ctx, "mode", product, "auto", "--yes")
		}
		_ = testenv.Pause(ctx, retryEvery) // the command sees the end of ctx
	}
	return err
}

// openDesk gives this machine the hosts' program, an operator's certificate, and the copy of the key that init has asked for.
func (d *deployment) openDesk() error {
	g := d.hosts
	desk := func(name string) string { return filepath.Join(g.site.Share, "desk", name) }
	var endpoints []string
	for _, m := range g.watcherHosts() {
		endpoints = append(endpoints, m.Address+":7480")
	}
	d.binary = desk("failoverd")
	d.flags = []string{"--endpoints", strings.Join(endpoints, ","), "--ca", desk("ca.crt"),
		"--cert", desk("dba.crt"), "--key", desk("dba.key")}
	_, operator, err := pki.LoadTLS(desk("ca.crt"), desk("dba.crt"), desk("dba.key"))
	if err != nil {
		return err
	}
	if d.client, err = api.NewClient(endpoints, operator); err != nil {
		return err
	}
	key, err := os.ReadFile(desk("identity.txt"))
	return errors.Join(err, os.WriteFile(g.safe, key, 0o600), os.Remove(desk("identity.txt")))
}

func (g *hostsGround) rolesOf(m *machine) string {
	role := "database"
	if m == g.dumpHost() {
		role = "dump"
	}
	if slices.Contains(g.watcherHosts(), m) {
		role += ",watcher"
	}
	return role
}

var tokenText = regexp.MustCompile(`fd1/\S+`)

// token creates a token with these flags.
func (r *round) token(ctx context.Context, flags ...string) (token string, err error) {
	err = r.act(func() error {
		said, err := r.output(ctx, slices.Concat([]string{"token", "create", "--yes"}, flags)...)
		r.notef("failoverd token create %s\n%s", strings.Join(flags, " "), tokenText.ReplaceAllString(said, "TOKEN"))
		token = tokenText.FindString(said)
		return err
	})
	return token, err
}

func (r *round) enroll(ctx context.Context, h *hosts.Host, tokenFlags ...string) error {
	token, err := r.token(ctx, tokenFlags...)
	if err != nil {
		return err
	}
	return r.typeAt(ctx, h, "failoverd enroll --yes "+token)
}

// each calls f for all machines at once.
func each(machines []*machine, f func(*machine) error) error {
	byHost := map[*hosts.Host]*machine{}
	var all []*hosts.Host
	for _, m := range machines {
		byHost[m.Host] = m
		all = append(all, m.Host)
	}
	return hosts.Each(all, func(h *hosts.Host) error { return f(byHost[h]) })
}
