package enroll

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// asTheyAre lets a session alter tables that have zero dates or no key.
const asTheyAre = "SET SESSION sql_mode = NO_ENGINE_SUBSTITUTION, sql_require_primary_key = OFF"

// mustBeCloned reports whether a first server has no replica, so that its product gets a second server only by a clone.
func (s sight) mustBeCloned() bool { return !s.past.HasReplicas }

// ofEngines returns the tables that are not InnoDB. They refuse if they bar the first clone, or if statements that work today would fail.
func (s sight) ofEngines() (found []api.Finding) {
	if engine := s.facts.Variables["default_storage_engine"]; engine != "" && engine != "InnoDB" {
		f := s.unmet(false, "engines", "default_storage_engine = "+engine)
		f.Check, f.Fix = "default-engine", "SET PERSIST default_storage_engine = InnoDB"
		found = append(found, f)
	}
	if len(s.past.NotInnoDB) == 0 {
		return found
	}
	names, merges, cures, barsClone := []string{}, []string{}, []string{asTheyAre}, false
	if s.standby { // it may have no GTID of its own
		cures = append(cures, "SET SESSION sql_log_bin = OFF")
	}
	for _, table := range s.past.NotInnoDB {
		cure := "ALTER TABLE " + table.Name + " ENGINE = InnoDB"
		if table.Engine == "MRG_MYISAM" {
			merges = append(merges, table.Name)
		}
		if table.HasRowFormat {
			cure += ", ROW_FORMAT = DYNAMIC"
		}
		names, cures = append(names, table.Name+" ("+table.Engine+")"), append(cures, cure)
		// A replica stops at the first change of a row that the clone did not bring.
		barsClone = barsClone || (table.NotCloned || table.Engine == "MEMORY") && table.HasRows && s.mustBeCloned()
	}
	f := s.unmet(barsClone, "engines", listSome(names))
	if s.facts.Variables["enforce_gtid_consistency"] != "ON" {
		f.Level = api.LevelError
		f.Text += ". With GTIDs, a transaction that changes them and InnoDB tables fails with error 1785"
	}
	f.Text += ". Where ALTER TABLE fails with error 1075, add a key that begins with the AUTO_INCREMENT column"
	f.Fix = strings.Join(cures, "; ")
	if len(merges) > 0 {
		f.Fix = "replace " + listSome(merges) + " by a view or a partitioned table: a MERGE table breaks when its parts become InnoDB. " +
			"Then give this command again for the SQL"
	}
	return append(found, f)
}

// ofCloning returns what else CLONE refuses at a first server.
func (s sight) ofCloning() (found []api.Finding) {
	if size, err := strconv.Atoi(s.facts.Variables["max_allowed_packet"]); err == nil && size < topology.MinClonePacket {
		found = append(found, finding(s.mustBeCloned(), "clone-packet", fmt.Sprintf("max_allowed_packet = %d", size),
			"CLONE needs 2 MB at the donor", fmt.Sprintf("SET PERSIST max_allowed_packet = %d", topology.MinClonePacket)))
	}
	if ip, err := netip.ParseAddr(s.address); err == nil && ip.Is6() {
		found = append(found, finding(s.mustBeCloned(), "clone-address", s.address,
			"CLONE INSTANCE takes no IPv6 address", "give --address with a DNS name of this host"))
	}
	if len(s.past.Backticks) > 0 {
		found = append(found, s.unmet(false, topology.ReqBackticks, listSome(s.past.Backticks)))
	}
	return found
}

// ofData returns what a first server's tables, accounts and transactions will cost later. None of it refuses.
func (s sight) ofData() (found []api.Finding) {
	if tables := s.past.Keyless; len(tables) > 0 {
		found = append(found, finding(false, "table-keys", "no unique key: "+listSome(tables),
			"a replica searches such a table for the rows that change, and a failover waits until it has caught up",
			asTheyAre+"; ALTER TABLE "+tables[0]+" ADD my_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY"))
		if len(tables) > 1 {
			found[0].Fix += " -- and so for the others"
		}
	}
	if views := s.past.OrphanViews; len(views) > 0 {
		found = append(found, finding(false, "orphan-views", listSome(views),
			"snapshots leave out a view that selects from a database that is gone", "DROP VIEW "+strings.Join(views, ", ")))
	}
	if xids := s.past.PreparedXA; len(xids) > 0 {
		found = append(found, s.unmet(false, "prepared-xa", listSome(xids)))
	}
	if accounts := s.past.NativeAccounts; len(accounts) > 0 {
		found = append(found, s.unmet(false, topology.ReqNative, listSome(accounts)))
	}
	if accounts := s.facts.NamedHosts(); len(accounts) > 0 {
		found = append(found, s.unmet(false, "named-hosts", "made for host names: "+listSome(accounts)))
	}
	return found
}
