package foreign

import (
	"slices"
	"strings"
)

// Vendor has the remedies at one vendor. They follow its manual, and were not tried there.
type Vendor struct {
	Name string
	// Binlog switches the binary log on, GTIDs the GTIDs, and Retention keeps the log for a week. Set says where a variable is changed.
	Binlog, GTIDs, Retention, Set string
	// StillCopy makes a copy that stands still, and so needs no lock for a dump.
	StillCopy string
}

const awsRetention = "CALL mysql.rds_set_configuration('binlog retention hours', 168)"

var (
	rds = Vendor{Name: "RDS", Binlog: "set the backup retention period to one day or more", Retention: awsRetention,
		GTIDs: "in a custom DB parameter group set gtid-mode = ON and enforce_gtid_consistency = ON, and reboot the instance",
		Set:   "in the DB parameter group", StillCopy: "create a read replica, and run there: CALL mysql.rds_stop_replication"}
	aurora = Vendor{Name: "Aurora", Binlog: "in a custom DB cluster parameter group set binlog_format = ROW, and reboot the writer",
		GTIDs:     "in a custom DB cluster parameter group set gtid-mode = ON and enforce_gtid_consistency = ON, and reboot the writer",
		Retention: awsRetention, Set: "in the DB cluster parameter group", StillCopy: "create a clone of the cluster, with read_only = 1"}
	cloudSQL = Vendor{Name: "Cloud SQL", Binlog: "gcloud sql instances patch INSTANCE --enable-bin-log",
		GTIDs:     "gcloud sql instances patch INSTANCE --enable-bin-log",
		Retention: "set the database flag binlog_expire_logs_seconds = 604800", Set: "in the database flags",
		StillCopy: "create a read replica, and run: gcloud sql instances patch REPLICA --no-enable-database-replication"}
	azure = Vendor{Name: "Azure", Binlog: "migrate from a Flexible Server, which always has it",
		GTIDs:     "in the server parameters set enforce_gtid_consistency = ON, then gtid_mode to OFF_PERMISSIVE, ON_PERMISSIVE and ON",
		Retention: "in the server parameters set binlog_expire_logs_seconds = 604800", Set: "in the server parameters",
		StillCopy: "create a read replica, stop its replication with \"az mysql flexible-server replica stop-replication\", and set read_only " +
			"= ON there"}
	selfManaged = Vendor{Name: "MySQL", Binlog: "take skip_log_bin out of its my.cnf, and restart it",
		GTIDs: "SET PERSIST enforce_gtid_consistency = ON, then gtid_mode to OFF_PERMISSIVE, ON_PERMISSIVE and ON, each on all servers " +
			"before the next",
		Retention: "put binlog_expire_logs_seconds = 604800 into its my.cnf, and SET PERSIST it", Set: "in its my.cnf",
		StillCopy: "take a read-only replica that does not acknowledge, and run there: STOP REPLICA"}
)

// vendorOf tells the vendor by a server's variables, and the tables of its database mysql.
func vendorOf(variables map[string]string, tables []string) Vendor {
	has := func(prefix string) bool {
		return slices.ContainsFunc(tables, func(table string) bool { return strings.HasPrefix(table, prefix) })
	}
	switch version := variables["version"]; {
	case variables["aurora_version"] != "":
		return aurora
	case has("rds_"):
		return rds
	case strings.Contains(version, "-azure"), has("__"):
		return azure
	case strings.Contains(version, "-google"), has("heartbeat"):
		return cloudSQL
	}
	return selfManaged
}

// IsVendorUser reports whether a vendor logs in by this name.
func IsVendorUser(user string) bool {
	return slices.ContainsFunc([]string{"rdsadmin", "rdsrepladmin", "rdsproxyadmin", "rdswriteforwarduser", "cloudsql", "azure_superuser"},
		func(prefix string) bool { return strings.HasPrefix(user, prefix) })
}
