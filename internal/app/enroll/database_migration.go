package enroll

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/dump"
	"github.com/failoverd/failoverd/internal/mysql/foreign"
	"github.com/failoverd/failoverd/internal/mysql/load"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// loadBegunMark exists while MySQL may hold a part of a dump. loadedMark exists once it has the peer's data and accounts.
	loadBegunMark = stateDir + "/init/load-begun"
	loadedMark    = stateDir + "/init/loaded"
	// copiedAccounts has a DROP USER for each account that came from the peer.
	copiedAccounts = stateDir + "/init/copied-accounts"
)

// migrates reports whether the server gets the accounts and data of a foreign peer from its administrator.
func (d *database) migrates() bool { return d.Standby.PeerUser != "" && !exists(loadedMark) }

// awaitsDump reports whether a migration has yet to load the data.
func (d *database) awaitsDump() bool {
	return d.migrates() && (len(d.facts.Databases) == 0 || exists(loadBegunMark))
}

// asAdmin returns the settings for a session of the peer's administrator.
func (d *database) asAdmin(addr string) mysql.Config {
	return d.atPeer(addr, api.Account{User: d.Standby.PeerUser, Password: d.Standby.PeerPassword})
}

// examineSource finds the peer's master, and adds what it lacks to the plan's findings.
func (d *database) examineSource(ctx context.Context, p *Plan) (err error) {
	if d.peerTLS, err = mysql.PeerTLS(topology.Peer{CA: d.Standby.PeerCA}); err != nil {
		return err
	}
	for _, d.sourceAddr = range d.site.Peer.Hosts {
		if d.source, err = foreign.Read(ctx, d.asAdmin(d.sourceAddr).Login()); err != nil {
			return refusef("%v", err).WithHelp("the peer must let %s log in from this host, with TLS. Check its firewall or security group, "+
				"--peer-ca, and --peer-password-file", d.Standby.PeerUser)
		} else if d.source.Writable() {
			break
		}
	}
	for _, lack := range d.source.Lacks(d.facts.Variables) {
		finding := api.Finding{Server: d.sourceAddr, Level: api.LevelWarn, Check: lack.Check, Text: lack.Text, Fix: lack.Remedy}
		if lack.Fatal {
			finding.Level = api.LevelError
		}
		p.Findings = append(p.Findings, finding)
	}
	if _, err := exec.LookPath("mysqldump"); err != nil && d.Standby.DumpFrom != "" {
		return refusef("--dump-from needs mysqldump").WithHelp("install the package mysql-client")
	}
	if !d.source.Writable() {
		return refusef("no host of the peer is writable").WithHelp("give --peer its master, and --dump-from a replica")
	}
	profile, err := variables.ProfileAt(ctx, d.asAdmin(d.sourceAddr).Login())
	return cmp.Or(err, checkUnfiltered(d.sourceAddr, profile, false))
}

// createAccountsAtSource runs at the peer's master what a person would otherwise run from peerSQLFile.
func (d *database) createAccountsAtSource(ctx context.Context) error {
	g := d.grant
	return mysql.CreateAccountsAtPeer(ctx, d.asAdmin(d.sourceAddr).Login(), d.peerSQL(), g.Probe.Password, g.Control.Password,
		g.Replication.Password, g.Dump.Password)
}

// planMigration adds the steps that follow the settings: accounts, for views and programs need their definers, and then the data.
func (d *database) planMigration(p *Plan) {
	from := d.sourceAddr
	if d.awaitsDump() {
		from = cmp.Or(d.Standby.dumpAddr(), from)
		p.addStep("copy the accounts of "+from, d.whileOpen(func(ctx context.Context) error {
			_, err := d.copyAccounts(ctx, from) // grants on programs fail until those are loaded
			return err
		}))
		if d.Standby.DumpFrom == "" {
			p.addStep("ask you for the data", d.askForData)
			p.note("For the data, %s.", d.dataRecipe())
			return
		}
		p.addStep("load a dump of "+from, d.whileOpen(d.loadDump))
	}
	p.addStep("give the accounts the privileges that they have at "+from, d.whileOpen(func(ctx context.Context) error {
		notes, err := d.copyAccounts(ctx, from)
		for _, note := range notes {
			d.console.Done("note: " + note)
		}
		return err
	}))
	p.addStep("restart MySQL, which ends the settings for the load", func(ctx context.Context) error {
		if err := d.unit.insist(ctx, "restart"); err != nil {
			return err
		}
		return file{loadedMark, "", private}.write()
	})
}

// whileOpen returns a step during which root can write, and no event runs.
func (d *database) whileOpen(step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := d.mysql.OpenForLoad(ctx); err != nil {
			return err
		}
		return cmp.Or(step(ctx), d.mysql.Close(context.WithoutCancel(ctx)))
	}
}

// copyAccounts gives this server the accounts of the one at addr, and returns what differs. A vendor's own are locked stand-ins: without
// them, its next change of a password would stop the feed.
func (d *database) copyAccounts(ctx context.Context, addr string) (differences []string, err error) {
	all, unread, err := dump.Accounts(ctx, d.asAdmin(addr))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	for _, account := range unread {
		differences = append(differences, fmt.Sprintf("%s does not show the account %s, so it is missing here", addr, account.Name))
	}
	all = slices.DeleteFunc(all, func(a snapshot.Account) bool {
		return a.Host == "localhost" && strings.Contains(conn.HostUsers, sqltext.String(a.User)) || slices.Contains(accountNames(d.grant), a.User)
	})
	for i, a := range all {
		if foreign.IsVendorUser(a.User) {
			all[i].Create = "CREATE USER " + sqltext.String(a.User) + "@" + sqltext.String(a.Host) + " IDENTIFIED BY RANDOM PASSWORD ACCOUNT LOCK"
		}
	}
	if err := d.dropAccountsOfEarlierTry(ctx, all); err != nil {
		return nil, err
	}
	host := d.localAddress(d.facts)
	login := conn.Login{Addr: net.JoinHostPort(host, d.facts.Variables["port"]), Timeout: time.Hour,
		Account: conn.Account{User: local.RestoreUser, Password: api.NewPassword()}}
	if err := d.mysql.AdmitRestorer(ctx, host, login.Account.Password); err != nil {
		return nil, err
	}
	notes, err := load.Accounts(ctx, login, all)
	for _, note := range notes {
		differences = append(differences, strings.TrimSuffix(note.Text+": "+note.SQL, ": "))
	}
	return differences, cmp.Or(err, d.mysql.DropForeignAccounts(context.WithoutCancel(ctx), host, nil))
}

// dropAccountsOfEarlierTry drops those that were copied before and are not wanted now. The feed would stop at their CREATE USER.
func (d *database) dropAccountsOfEarlierTry(ctx context.Context, wanted []snapshot.Account) error {
	earlier, _ := os.ReadFile(copiedAccounts) // the first try has none
	script, next := string(earlier), ""
	for _, a := range wanted {
		drop := "DROP USER IF EXISTS " + sqltext.String(a.User) + "@" + sqltext.String(a.Host) + ";\n"
		script, next = strings.Replace(script, drop, "", 1), next+drop
	}
	if err := d.mysql.Load(ctx, strings.NewReader("SET sql_log_bin = 0;\n"+script)); err != nil {
		return err
	}
	return file{copiedAccounts, next, private}.write()
}

func (d *database) dataRecipe() string {
	return d.source.Vendor.StillCopy + ". Then add --dump-from with that host"
}

// askForData ends the command. It leaves the server so that a person can load a dump with other tools too.
func (d *database) askForData(ctx context.Context) error {
	if err := cmp.Or(d.mysql.OpenForLoad(ctx), d.emptyForLoad(ctx), os.RemoveAll(loadBegunMark)); err != nil {
		return err
	}
	return refusef("MySQL has the settings and accounts of the peer, and needs its data now").WithHelp("%s", d.dataRecipe())
}

// emptyForLoad removes the GTIDs of the package's installation, and what an interrupted load has left.
func (d *database) emptyForLoad(ctx context.Context) error {
	script := ""
	for _, name := range d.facts.Databases {
		script += "DROP DATABASE IF EXISTS " + sqltext.Identifier(name) + ";\n"
	}
	return d.mysql.Load(ctx, strings.NewReader(script+d.facts.ResetGTIDsSQL()+";\n"))
}

// loadDump copies all databases. Only the peer's master is locked for that. Any other server must stand still, which its GTIDs prove.
func (d *database) loadDump(ctx context.Context) error {
	from, part := d.asAdmin(d.Standby.dumpAddr()).Login(), foreign.StillData
	before, err := foreign.Read(ctx, from)
	live := from.Addr == d.sourceAddr
	switch {
	case err != nil:
		return err
	case len(before.Databases) == 0:
		return refusef("%s has no database", from.Addr)
	case live:
		part = foreign.LiveData
	case before.Applies:
		return refusef("%s still replicates", from.Addr).WithHelp("%s", d.dataRecipe())
	case before.Executed.Common(d.source.Executed).Empty():
		return refusef("%s has no GTID of %s, so it is no copy of it", from.Addr, d.sourceAddr).WithHelp("%s", d.dataRecipe())
	}
	var events bytes.Buffer
	if err := foreign.Dump(ctx, d.asAdmin(d.sourceAddr).Login(), d.Standby.PeerCA, foreign.Events, before.Databases, &events); err != nil {
		return err
	}
	if err := cmp.Or(file{loadBegunMark, "", private}.write(), d.emptyForLoad(ctx)); err != nil {
		return err
	}
	err = d.loadFrom(ctx, func(ctx context.Context, out io.Writer) error {
		return foreign.Dump(ctx, from, d.Standby.PeerCA, part, before.Databases, out)
	})
	if err != nil && live && ctx.Err() == nil {
		return refusef("%v", err).WithHelp("if the peer denies the global read lock, %s", d.dataRecipe())
	} else if err != nil {
		return err
	}
	if after, err := foreign.Read(ctx, from); err != nil {
		return err
	} else if moved := after.Since(before); !live && !moved.Empty() {
		return refusef("%s has executed %s during the dump, which is therefore of no use", from.Addr, moved).WithHelp("%s", d.dataRecipe())
	}
	if err := d.mysql.Load(ctx, &events); err != nil {
		return err
	}
	return os.Remove(loadBegunMark)
}

// loadFrom runs the SQL that write produces, and shows how far it is. It returns the error of the side that fails first.
func (d *database) loadFrom(ctx context.Context, write func(context.Context, io.Writer) error) error {
	both, ctx := errgroup.WithContext(ctx)
	in, out := io.Pipe()
	context.AfterFunc(ctx, func() { in.Close() })
	both.Go(func() error {
		if err := write(ctx, io.MultiWriter(out, &loadProgress{console: d.console})); err != nil {
			return err
		}
		return out.Close()
	})
	both.Go(func() error { return d.mysql.Load(ctx, in) })
	return both.Wait()
}

// loadProgress counts what is written to it.
type loadProgress struct {
	console Console
	bytes   int64
}

func (p *loadProgress) Write(text []byte) (int, error) {
	p.bytes += int64(len(text))
	p.console.Waits(fmt.Sprintf("MySQL loads the dump: %.1f GB of SQL so far", float64(p.bytes)/1e9))
	return len(text), nil
}
