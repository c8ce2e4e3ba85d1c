package enroll

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// Backup is the backup from which the first server of a product gets its data.
type Backup interface {
	// Describe returns a description of what would be restored. It fails if the backup cannot be read.
	Describe(ctx context.Context) (string, error)
	// Policy returns the product's failover policy as saved with the backups, or an error that explains why they have none.
	Policy(ctx context.Context) (topology.Policy, error)
	// Settings does the same for the MySQL variables of its inventory.
	Settings(ctx context.Context) (map[string]string, error)
	// Restore fills the empty server, and leaves it read-only. If a physical base is faster, it leaves a whole, stopped server in into.Dir
	// instead, and staged is true. Another call continues an interrupted one.
	Restore(ctx context.Context, into RestoreTarget) (staged bool, err error)
}

// RestoreTarget is the host's empty server.
type RestoreTarget struct {
	Addr, User, PasswordFile string
	// Dir is for a new server, which gets the statements Last at the end.
	Dir  string
	Last []string
	// WhyNotFilesOf returns why the host's server cannot run on the files of one with these settings, or "".
	WhyNotFilesOf func(settings map[string]string) string
}

// The state files of a restore. They record its progress, so that it can resume.
const (
	// restoreBegunMark exists if the server was empty when the restore began, so that all its data comes from the restore.
	restoreBegunMark = stateDir + "/init/restore-begun"
	// loginsFile holds the SQL statements that restore the logins of this host's own MySQL accounts.
	loginsFile = stateDir + "/init/logins.sql"
	// restorerOptions is an option file with the restore's account. While it exists, root may be unable to log in.
	restorerOptions  = stateDir + "/init/restorer.cnf"
	restorerPassword = stateDir + "/init/restorer"
	// restoredMark exists once the server holds the whole backup, and adoptedMark once it was then made writable.
	restoredMark = stateDir + "/init/restored"
	adoptedMark  = stateDir + "/init/adopted"
)

// localServer returns the host's MySQL server, with a login that works also in the midst of a restore.
func localServer() local.Server {
	if exists(restorerOptions) {
		// Root's password in .mylogin.cnf would win over the file.
		return local.Server{Client: []string{"env", "MYSQL_TEST_LOGIN_FILE=/nonexistent", "mysql", "--defaults-file=" + restorerOptions}}
	}
	return local.Server{}
}

// decideJoinMode sets how the server joins its product: as the first master, by a clone, or with its own data. It fails if joining would
// overwrite data.
func (d *database) decideJoinMode() (err error) {
	switch begun := exists(restoreBegunMark); {
	case begun && d.backup == nil && !exists(adoptedMark):
		return refusef("%s holds an unfinished restore", d.Name).WithHelp("\"failoverd init --from-backup\" continues it")
	case exists(loadBegunMark) && !d.migrates():
		return refusef("%s holds a part of a dump", d.Name).WithHelp("give --peer-user and --dump-from again")
	case d.awaitsDump() && d.grant.First && !d.facts.InChain() && d.facts.Unsupported() == "":
		d.joinMode = standbyMaster
		return nil
	case d.backup == nil && d.site != nil && d.grant.First:
		if d.joinMode = standbyMaster; exists(cloneBegunMark) {
			d.facts.Source = "" // the donor's link, which a step removes
		}
		d.clonesPeer, err = chooseFirstCopy(d.facts, accountNames(d.grant), d.Name)
		return err
	case d.backup == nil, d.site != nil && !d.grant.First:
		d.joinMode, err = chooseJoinMode(d.facts, d.grant, d.Name, d.product)
		return err
	case !begun:
		err = checkRestoreTarget(d.facts, accountNames(d.grant), d.Name)
	}
	if d.joinMode = firstServer; d.site != nil {
		d.joinMode = standbyMaster
	}
	return err
}

// checkRestoreTarget returns an error unless the server is supported, empty and does not replicate. name is the server's name, and users
// are failoverd's own MySQL accounts.
func checkRestoreTarget(f local.Facts, users []string, name string) error {
	isRestorer := func(account string) bool { return strings.HasPrefix(account, local.RestoreUser+"@") }
	f.Accounts = slices.DeleteFunc(slices.Clone(f.Accounts), isRestorer)
	switch contents := f.Contents(users); {
	case f.Unsupported() != "":
		return refusef("%s", f.Unsupported())
	case f.InChain():
		return refusef("%s has a source or replicas, and a restore is not replicated", name).WithHelp("take a host with an empty MySQL")
	case contents != "":
		return refusef("%s has %s: a restore never overwrites data", name, contents).
			WithHelp("take a host with an empty MySQL. To keep this server's data in place of the backup, leave out --from-backup")
	}
	return nil
}

// restorePolicy reads the product's failover policy from the backup, and notes in the plan whether it is restored.
func (h *host) restorePolicy(ctx context.Context, p *Plan) {
	policy, err := h.backup.Policy(ctx)
	if err == nil {
		err = policy.Validate()
	}
	if err != nil {
		p.note("%s gets the policy of a new product, for the backups do not have its own: %v. Set it with \"failoverd inventory\" and "+
			"\"failoverd apply\".", h.product, err)
		return
	}
	h.policy = &policy
	p.note("%s gets its policy back from the backups, when its second server enrolls.", h.product)
	if policy.AloneAfter != 0 {
		p.note("Its aloneAfter holds only while it has two servers.")
	}
}

// restoreSettings reads the product's MySQL variables from the backup, and notes in the plan which come back.
func (h *host) restoreSettings(ctx context.Context, p *Plan) {
	stored, err := h.backup.Settings(ctx)
	if err != nil {
		p.note("What \"failoverd settings\" had set for %s does not come back, for the backups do not have it: %v. Set it again.", h.product, err)
		return
	}
	h.variables = map[string]string{}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if why := variables.WhyNotEverywhere(name, stored[name]); why != "" {
			p.note("The backups' setting %q is left out: %s.", name, why)
			continue
		}
		h.variables[name] = stored[name]
		lines = append(lines, name+" = "+stored[name])
	}
	if len(lines) > 0 {
		p.note("%s gets its settings back from the backups: %s. The servers take them in mode auto. If \"failoverd settings %[1]s\" then "+
			"shows that one is missing, it needs \"failoverd rolling-restart %[1]s\".", h.product, printable.Line(strings.Join(lines, ", ")))
	}
}

// planRestore adds the steps that fill the server from the backup, and make it writable unless it is a standby's.
func (d *database) planRestore(p *Plan) {
	if d.backup == nil {
		return
	}
	if exists(adoptedMark) { // MySQL may have restarted since
		if !d.facts.Writable() && !d.grant.Known && d.site == nil {
			p.addStep("make MySQL writable", d.mysql.Open)
		}
		return
	}
	restore, opens := d.restoreBackup, ", drop the lost installation's accounts, and make MySQL writable"
	if d.site != nil {
		restore, opens = d.staysClosed(restore), ""
	}
	if !exists(restoredMark) {
		p.addStep("restore "+d.backupText, restore)
	}
	p.addStep("give root this host's login back"+opens, d.finishRestore)
}

// localAddress returns the address at which this host reaches its own server.
func (h *host) localAddress(facts local.Facts) string {
	if slices.Contains(strings.Split(facts.Variables["bind_address"], ","), h.Address) {
		return h.Address
	}
	return "127.0.0.1"
}

// restoreBackup restores the backup into the local MySQL server through a restore account, then records the success in a marker file.
func (d *database) restoreBackup(ctx context.Context) error {
	if !exists(restorerOptions) {
		if err := d.createRestoreAccount(ctx); err != nil {
			return err
		}
	}
	if err := d.mysql.Close(ctx); err != nil { // a killed restore may have left it open, and would take it for a server in use
		return err
	}
	last, err := d.mysql.HostSQL(ctx)
	if err != nil {
		return err
	}
	dir := local.DataDirectory(d.facts.Variables["datadir"])
	staged, err := d.backup.Restore(ctx, RestoreTarget{Addr: net.JoinHostPort(d.localAddress(d.facts), d.facts.Variables["port"]),
		User: local.RestoreUser, PasswordFile: restorerPassword, Dir: dir.Restoring(), Last: last, WhyNotFilesOf: d.facts.WhyNotFilesOf})
	if err != nil {
		return err
	}
	if staged {
		return d.installRestored(ctx, dir)
	}
	return file{restoredMark, "", private}.write()
}

// createRestoreAccount creates the MySQL account for the restore, because root may be limited to the Unix socket.
func (d *database) createRestoreAccount(ctx context.Context) error {
	logins, err := d.mysql.HostLogins(ctx)
	if err != nil {
		return err
	}
	if err := d.mysql.DropHeartbeat(ctx); err != nil {
		return err
	}
	password := api.NewPassword()
	if err := d.mysql.AdmitRestorer(ctx, d.localAddress(d.facts), password); err != nil {
		return err
	}
	options := fmt.Sprintf("[client]\nprotocol=TCP\nhost=%s\nport=%d\nuser=%s\npassword=%s\nget-server-public-key\n", d.localAddress(d.facts),
		d.facts.Port(), local.RestoreUser, password)
	return writeAll([]file{{restoreBegunMark, "", private}, {loginsFile, strings.Join(logins, "\n"), private},
		{restorerPassword, password, private}, {restorerOptions, options, private}})
}

// finishRestore restores this host's own root login, and drops the accounts that have this installation's names. Except at a standby,
// it makes the server writable.
func (d *database) finishRestore(ctx context.Context) error {
	if exists(restorerOptions) {
		logins, err := os.ReadFile(loginsFile)
		if err != nil {
			return err
		}
		if err := localServer().SetLogins(ctx, strings.Split(string(logins), "\n")); err != nil {
			return err
		}
		if err := errors.Join(os.Remove(restorerOptions), os.Remove(restorerPassword), os.Remove(loginsFile)); err != nil {
			return err
		}
	}
	d.mysql = localServer()
	if err := d.unit.systemctl(ctx, "reload"); err != nil { // for the marks of a MySQL that has restarted meanwhile
		return err
	}
	if err := d.mysql.DropForeignAccounts(ctx, d.localAddress(d.facts), accountNames(d.grant)); err != nil {
		return err
	}
	if d.site == nil {
		if err := d.mysql.Open(ctx); err != nil {
			return err
		}
	}
	return file{adoptedMark, "", private}.write()
}
