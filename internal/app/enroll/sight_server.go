package enroll

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// ofHost returns what keeps the server from being reached or set up, and the settings that the enrollment cannot change for all.
func (s sight) ofHost() (found []api.Finding) {
	now, then := s.facts.Variables, s.enrolled().Settings
	if bind := then["bind_address"]; s.isOwnAddress && !listensAt(bind, s.address) {
		f := s.unmet(true, "reachable", fmt.Sprintf("bind_address = %s, and the other hosts are to reach this one at %s", bind, s.address))
		f.Fix = fmt.Sprintf("give --address with one that MySQL listens at; or my.cnf: bind_address = *, then systemctl restart %s", s.unit)
		found = append(found, f)
	}
	if len(s.missingPlugins) > 0 {
		found = append(found, finding(true, "plugin-files", "missing: "+listSome(s.missingPlugins),
			"semi-sync and CLONE are plugins", "install the whole package of the MySQL server, or correct plugin_dir in my.cnf"))
	}
	if format := now["binlog_format"]; format != "ROW" && s.grant.First && now["log_bin"] == "ON" {
		found = append(found, finding(false, "binlog-format", "binlog_format = "+format+" becomes ROW; "+
			topology.RequirementNamed("binlog-format").Repair.Note,
			"they log statements, which may replay to other data, and with GTIDs cannot create a temporary table in a transaction",
			"let the applications connect anew, before the next server enrolls"))
	}
	if then["relay_log_purge"] == "OFF" {
		found = append(found, finding(false, "relay-log-purge", "relay_log_purge = OFF",
			"failoverd removes no relay logs, so they fill a replica's disk", "SET PERSIST relay_log_purge = ON"))
	}
	return found
}

// listensAt reports whether a server with this bind_address may listen at the address. Names are not resolved, and so may.
func listensAt(bind, address string) bool {
	wanted, err := netip.ParseAddr(address)
	return err != nil || slices.ContainsFunc(strings.Split(bind, ","), func(host string) bool {
		ip, err := netip.ParseAddr(host)
		return err != nil || ip.Unmap() == wanted.Unmap() || ip.IsUnspecified() && (ip.Is6() || wanted.Is4())
	})
}

// rootPrivileges are what the enrollment's own statements need. A server that came from MySQL 5.7 may lack the last.
var rootPrivileges = []string{"CREATE USER", "INSERT", "RELOAD", "SUPER", "PERSIST_RO_VARIABLES_ADMIN"}

// ofAccounts returns what keeps failoverd's accounts from being created, or from logging in.
func (s sight) ofAccounts() (found []api.Finding) {
	missing := conn.NotGranted(s.past.Grants, rootPrivileges, nil)
	if !slices.ContainsFunc(s.past.Grants, func(line string) bool {
		return strings.Contains(line, " ON *.* TO ") && strings.HasSuffix(line, " WITH GRANT OPTION")
	}) {
		missing = append(missing, "GRANT OPTION ON *.*")
	}
	if len(missing) > 0 {
		found = append(found, finding(true, "root-privileges", "the account of ~root/.my.cnf lacks "+listSome(missing),
			"it creates failoverd's accounts, and makes the server read-only at each stop",
			"write root's login into ~root/.my.cnf, or GRANT ALL ON *.* TO that account WITH GRANT OPTION"))
	}
	var left []string
	for _, account := range []api.Account{s.grant.Probe, s.grant.Control, s.grant.Replication, s.grant.Dump} {
		if s.facts.HasAccount(account.User) {
			left = append(left, conn.Grantee(toConnAccount(account)))
		}
	}
	onlyKept := len(left) == 1 && s.facts.HasAccount(s.grant.Replication.User) // by "failoverd leave", and it gets a second password
	if s.newPasswords && !s.restores && !s.standby && len(left) > 0 && !onlyKept {
		if s.facts.HasReplicas { // they may log in with it
			left = slices.DeleteFunc(left, func(name string) bool { return name == conn.Grantee(toConnAccount(s.grant.Replication)) })
		}
		found = append(found, finding(true, "accounts", "another installation has left "+listSome(left),
			"a new installation has new passwords. Drop them only if the other one no longer runs", "DROP USER "+strings.Join(left, ", ")))
	}
	if s.grant.First || s.isEmpty() {
		found = append(found, s.ofPasswordPolicy()...)
	}
	if verbs := verbsBesideSet(s.facts.Variables["init_connect"]); s.grant.First && len(verbs) > 0 {
		writes := slices.ContainsFunc(verbs, func(verb string) bool { return verb == "INSERT" || verb == "REPLACE" || verb == "UPDATE" })
		found = append(found, finding(writes, "init-connect", "init_connect runs "+listSome(verbs),
			"MySQL disconnects a client for which it fails, as a write does at a read-only server. Replicas, probes and backups run it too",
			"SET PERSIST init_connect = ''"))
	}
	return found
}

// verbsBesideSet returns the first word of each statement of the script that is no SET.
func verbsBesideSet(script string) (verbs []string) {
	begins := true
	for token := range sqltext.Scan(strings.ReplaceAll(script, `\n`, " "), sqltext.Mode{}) {
		if begins && !token.Is("SET", ";") {
			verbs = append(verbs, strings.ToUpper(token.Text))
		}
		begins = token.Is(";")
	}
	return verbs
}

// ofPasswordPolicy returns the demands of validate_password, the component or the plugin, that a new password of failoverd may not meet.
func (s sight) ofPasswordPolicy() []api.Finding {
	var found, cures []string
	for _, prefix := range []string{"validate_password.", "validate_password_"} {
		limits := []string{"mixed_case_count", "number_count", "special_char_count", "length"} // MySQL keeps the length above their sum
		if s.facts.Variables[prefix+"policy"] == "LOW" {
			limits = limits[3:]
		}
		for _, name := range limits {
			has := api.PasswordClassCount
			if name == "length" {
				has = api.PasswordLength
			}
			if wanted, _ := strconv.Atoi(s.facts.Variables[prefix+name]); wanted > has {
				found = append(found, fmt.Sprintf("%s%s = %d", prefix, name, wanted))
				cures = append(cures, fmt.Sprintf("SET PERSIST %s%s = %d", prefix, name, has))
			}
		}
	}
	if len(found) == 0 {
		return nil
	}
	return []api.Finding{finding(true, "password-policy", strings.Join(found, ", "),
		fmt.Sprintf("failoverd's random passwords would be refused. A replica's password has at most %d characters", api.PasswordLength),
		strings.Join(cures, "; "))}
}
