package scratch

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// donorInfo holds the variables and data size of the server to be cloned.
type donorInfo struct {
	variables map[string]string
	settings  map[string]string // those that a backup records
	bytes     int64             // the size of the server's InnoDB files
}

// donorQueryTimeout limits the queries that inspect a donor. They open each of its tablespaces.
const donorQueryTimeout = 5 * time.Minute

// Check returns an error if the donor, the local mysqld or the free disk space prevents a physical backup now.
func (c Cloner) Check(ctx context.Context) error {
	w, err := c.claim()
	if errors.Is(err, errWorkspaceInUse) {
		return nil // one is being taken, and its files are on the disk
	}
	if err != nil {
		return err
	}
	_, err = c.inspectDonor(ctx)
	return errors.Join(err, w.release())
}

// inspectDonor reads the donor's variables and size, and returns an error if its clone would fail or be incomplete.
func (c Cloner) inspectDonor(ctx context.Context) (d donorInfo, err error) {
	host, _, _ := net.SplitHostPort(c.Donor.Addr)
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		return d, fmt.Errorf("CLONE takes no IPv6 address such as %s: give the server's name in server.addr", host)
	}
	if d, err = c.queryDonor(ctx); err != nil {
		return d, fmt.Errorf("server %s: %w", c.Donor.Addr, err)
	}
	here, err := Version(ctx, c.Mysqld)
	if err != nil {
		return d, err
	}
	free, err := capacity.FreeDisk(c.Dir)
	if err != nil {
		return d, err
	}
	return d, c.checkPreconditions(d, here, free)
}

// queryDonor reads the global variables and the data size of the server to be cloned, and checks that it can be cloned.
func (c Cloner) queryDonor(ctx context.Context) (donorInfo, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, donorQueryTimeout, fmt.Errorf("it did not answer within %s", donorQueryTimeout))
	defer cancel()
	db := sql.OpenDB(c.Donor.Account.Connector(c.Donor.Login().UnlimitedConfig(conn.ConnectTimeout)))
	defer db.Close()
	d := donorInfo{variables: map[string]string{}, settings: map[string]string{}}
	var name, value string
	if err := conn.EachRow(ctx, db, variables.GlobalsSQL, []any{&name, &value}, func() { d.variables[name] = value }); err != nil {
		return d, err
	}
	if err := conn.EachRow(ctx, db, variables.RecordedSQL, []any{&name, &value}, func() { d.settings[name] = value }); err != nil {
		return d, err
	}
	d.settings[dataFilePathSetting] = d.variables[dataFilePathSetting]
	if err := db.QueryRowContext(ctx, cloneBytesSQL).Scan(&d.bytes); err != nil {
		return d, err
	}
	return d, checkClonable(ctx, db)
}

// checkClonable returns an error if a server has data that a physical backup cannot hold.
func checkClonable(ctx context.Context, db *sql.DB) error {
	for _, check := range []struct{ query, refusal string }{
		{otherEnginesSQL, "CLONE copies only InnoDB tables, so a physical base would lack the rows of %s. " +
			"Convert them with ALTER TABLE … ENGINE = InnoDB"},
		{encryptedSQL, "a physical base could not be read without the server's keyring, which encrypts %s. Use ENCRYPTION = 'N'"},
		{outsideSQL, "a physical base holds only the data directory, and not %s. Make these tables again without DATA DIRECTORY"},
	} {
		found, err := conn.Column[string](ctx, db, check.query)
		if err != nil {
			return err
		}
		if len(found) > 0 {
			return fmt.Errorf(check.refusal+", or remove base from the configuration: logical snapshots hold them", strings.Join(found, ", "))
		}
	}
	return nil
}

// cloneOverheadBytes is the disk space for two temporary servers and the copied redo log.
const cloneOverheadBytes = 1 << 30

// checkPreconditions returns an error if d cannot be cloned by a local mysqld of this version, onto a disk with free bytes left.
func (c Cloner) checkPreconditions(d donorInfo, version string, free int64) error {
	_, hasPlugin := d.variables["clone_max_concurrency"]
	_, allowsDDL := d.variables["clone_block_ddl"]
	need := d.bytes + d.bytes/5 + cloneOverheadBytes
	switch {
	case !hasPlugin:
		return fmt.Errorf("server %s has no clone plugin: add plugin_load_add = clone=mysql_clone.so to its my.cnf and restart it", c.Donor.Addr)
	case !allowsDDL:
		return fmt.Errorf("server %s has MySQL %s, whose CLONE holds up the applier: a physical base needs 8.0.27 or later", c.Donor.Addr,
			d.variables["version"])
	case d.variables["gtid_mode"] != "ON":
		return fmt.Errorf("server %s has gtid_mode %s: without GTIDs a base's place in the history is not known", c.Donor.Addr,
			d.variables["gtid_mode"])
	case mysqlversion.SeriesOf(d.variables["version"]) != mysqlversion.SeriesOf(version):
		return fmt.Errorf("server %s has MySQL %s, and the mysqld here is %s: name one of the server's version in base.mysqld", c.Donor.Addr,
			d.variables["version"], version)
	case free < need:
		return fmt.Errorf("%s has %d MB free, and a physical base needs %d MB there while it is taken: make room, or change base.dir", c.Dir,
			free/1e6, need/1e6)
	}
	return nil
}
