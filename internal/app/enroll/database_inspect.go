package enroll

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// mysqlStartTimeout is how long MySQL may take to start, as after a clone.
const mysqlStartTimeout = 2 * time.Minute

// findMySQLUnit returns the unit of this host's MySQL server.
func findMySQLUnit(ctx context.Context) (unit, error) {
	for _, u := range []unit{"mysql", "mysqld"} {
		if u.isInstalled(ctx) && u.property(ctx, "Id") == string(u)+".service" { // and is no alias
			return u, nil
		}
	}
	return "", refusef("MySQL is not installed here: there is no unit mysql or mysqld").
		WithHelp("install the package mysql-server, and give the same command again")
}

// inspect finds the server's unit and option directory, and reads its facts.
func (d *database) inspect(ctx context.Context) (err error) {
	if d.unit, err = findMySQLUnit(ctx); err != nil {
		return err
	}
	d.optionFile = cmp.Or(optionDir(), ownOptionDir) + optionName
	for giveUp := time.Now().Add(mysqlStartTimeout); ; retry.Sleep(ctx, 500*time.Millisecond) {
		before := d.unit.property(ctx, "SubState")
		d.facts, err = d.mysql.Facts(ctx)
		now := d.unit.property(ctx, "SubState")
		runs, late := before == "running" && now == before, time.Now().After(giveUp) // one that stops answers too, and is read-only
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case runs && err == nil:
			d.launch = local.LaunchOf(int(d.unit.limit(ctx, "MainPID")))
			return d.checkSameServer(ctx)
		case now == before && (now == "dead" || now == "failed"), late && !runs:
			return refusef("the unit %s does not run: it is in the state %s", d.unit, now).
				WithHelp("\"systemctl start %s\" starts it; \"journalctl -u %[1]s\" says why it stopped", d.unit)
		case runs && (!d.grant.Known || late): // a server of the inventory may be in the midst of a clone
			return refusef("root cannot log in to MySQL: %v", err).WithHelp("\"mysql\" must log in as root without asking, here and " +
				"at each stop of the server: write user and password into the section [client] of ~root/.my.cnf, with mode 0600. " +
				"A temporary password must be changed first: run \"mysql -p\", and ALTER USER USER() IDENTIFIED BY '…'")
		}
		d.console.Waits("MySQL starts or stops, and does not answer yet")
	}
}

// checkSameServer verifies that the mysql client has reached the systemd unit's mysqld. Root's option file may point to another one.
func (d *database) checkSameServer(ctx context.Context) error {
	uuid, _ := os.ReadFile(filepath.Join(d.facts.Variables["datadir"], "auto.cnf")) // what cannot be read is not the same
	pid, _ := os.ReadFile(d.facts.Variables["pid_file"])
	if strings.Contains(string(uuid), d.facts.Variables["server_uuid"]) && strings.TrimSpace(string(pid)) == d.unit.property(ctx, "MainPID") {
		return nil
	}
	return refusef("\"mysql\" leads root to %s:%d, which is not the main process of the unit %s", d.facts.Variables["hostname"],
		d.facts.Port(), d.unit).WithHelp("remove host, port and socket from ~root/.my.cnf, and unset MYSQL_HOST: the drop-ins use that login too")
}
