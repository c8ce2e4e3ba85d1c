package checksum

import (
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
	"github.com/failoverd/failoverd/internal/verify"
)

// account is a user or role, with what was granted to it.
type account struct {
	// row is that of accountsSQL.
	row []string
	// name is quoted so that it means the same in every sql_mode.
	name string
	// grants has the privileges, by what they are on.
	grants map[target][]string
	// others are its roles, proxies and partial revokes.
	others       []verify.Object
	defaultRoles []string
	// isUsed is true for a definer, and for an account whose privileges another one has.
	isUsed bool
}

// target is what privileges are granted on. kind is PROCEDURE or FUNCTION for a routine. The server has no database.
type target struct {
	verify.Name
	kind    string
	dynamic bool
}

func accountName(user, host string) string { return sqltext.Identifiers([]string{user, host}, "@") }

// readAccounts leaves out the accounts that come with MySQL or its package. It leaves out failoverd's too, which each server may have made
// by itself: the watchers log in to them all the time.
func (c *catalog) readAccounts(own []string) {
	c.Plugins = slices.Concat(c.rows(pluginsSQL)...)
	all := map[string]*account{}
	find := func(user, host string) *account { return all["'"+user+"'@'"+host+"'"] } // as information_schema has it
	for _, row := range c.rows(accountsSQL) {
		user, host := row[0], row[1]
		if user == "" || !slices.Contains(own, user) && user != "failoverd" && !strings.HasPrefix(user, "failoverd_") {
			all["'"+user+"'@'"+host+"'"] = &account{row: row, name: accountName(user, host), grants: map[target][]string{},
				isUsed: c.definers[user+"@"+host]}
		}
	}
	for _, query := range privilegesSQL {
		for _, row := range c.rows(query) {
			if a := all[row[0]]; a != nil {
				a.addPrivileges(target{Database: row[1], Table: row[2], kind: row[3]}, row[4], row[5], row[6] == "YES")
			}
		}
	}
	for _, row := range c.rows(linksSQL) {
		a, other := find(row[0], row[1]), find(row[3], row[4])
		if other != nil {
			other.isUsed = true
		}
		if a != nil {
			a.addLink(row[2], accountName(row[3], row[4]), row[5])
		}
	}
	for _, row := range c.rows(revokesSQL) {
		if a := find(row[0], row[1]); a != nil {
			on := fmt.Sprintf("%s ON %s.*", row[3], sqltext.Identifier(row[2]))
			a.others = append(a.others, verify.Object{Kind: verify.Revoke, Name: on + " FROM " + a.name,
				Create: "REVOKE " + on + " FROM " + a.name + ";", Drop: "GRANT " + on + " TO " + a.name + ";"})
		}
	}
	exists := map[string]bool{} // views and routines
	for _, o := range c.Objects {
		exists[o.Group], exists[o.String()] = true, true
	}
	for _, a := range all {
		for on := range a.grants { // a grant outlives its table, and cannot be made again then
			onNothing := on.kind == "" && on.Table != "" && !c.Places[on.Name] && !exists["view "+on.String()]
			if onNothing || on.kind != "" && !exists[routineGroup(on.kind, on.Name)] {
				delete(a.grants, on)
			}
		}
		idle := !a.servesApplication()
		c.Users[a.row[0]] = c.Users[a.row[0]] || !idle
		for _, o := range a.objects() {
			o.User, o.Idle = a.row[0], o.Idle || idle
			c.add(o)
		}
	}
}

// addPrivileges adds a list of privileges with commas, on a column if that is named.
func (a *account) addPrivileges(on target, list, column string, grantable bool) {
	for privilege := range strings.SplitSeq(strings.ToUpper(list), ",") {
		on.dynamic = strings.Contains(privilege, "_")
		if grantable && !on.dynamic || privilege == "GRANT" {
			a.grants[on] = append(a.grants[on], "GRANT OPTION")
		}
		inEverySeries := mysqlversion.Version{}.HasPrivilege(privilege)
		switch {
		case !inEverySeries || slices.Contains([]string{"", "USAGE", "GRANT"}, privilege):
		case column != "":
			a.grants[on] = append(a.grants[on], privilege+" ("+sqltext.Identifier(column)+")")
		default:
			a.grants[on] = append(a.grants[on], privilege)
		}
	}
}

// addLink adds a row of linksSQL.
func (a *account) addLink(kind, other, option string) {
	if kind == "DEFAULT" {
		a.defaultRoles = append(a.defaultRoles, other)
		return
	}
	grant := kind + other + " TO " + a.name
	o := verify.Object{Kind: verify.Grant, Name: grant, Text: option, Create: "GRANT " + grant + option + ";"}
	if option != "" {
		o.Privileges = []string{strings.TrimSpace(option)}
	}
	a.others = append(a.others, o)
}

// watching are the global privileges of monitoring and replication, which reach no rows by SQL.
var watching = []string{"PROCESS", "REPLICATION CLIENT", "REPLICATION SLAVE", "SHOW DATABASES"}

// servesApplication is false for the accounts that sites make for one host: those that only monitor or replicate, and those that log in
// from the host itself and have nothing but global privileges, as a backup script's has.
func (a *account) servesApplication() bool {
	local := slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, a.row[1])
	serves := a.isUsed || len(a.others) > 0 || !local && len(a.grants) == 0 // mandatory_roles may give it some
	for on, privileges := range a.grants {
		acts := slices.ContainsFunc(privileges, func(p string) bool { return !slices.Contains(watching, p) })
		switch on.Database {
		case "mysql", "sys", "performance_schema", `performance\_schema`:
		case "":
			serves = serves || acts && !local && !on.dynamic
		default:
			serves = true
		}
	}
	return serves
}

// objects returns the account, its passwords and its grants.
func (a *account) objects() []verify.Object {
	user, host, plugin, digest, expired := a.row[0], a.row[1], a.row[2], a.row[3], a.row[4] == "Y"
	options, expiry := a.options(), ""
	if expired {
		expiry = " PASSWORD EXPIRE"
	}
	send := func(verb, options string) string {
		return fmt.Sprintf(copyAccountSQL, sqltext.String(verb+" "+a.name+" IDENTIFIED WITH "+sqltext.Identifier(plugin)),
			sqltext.String(options), sqltext.String(user), sqltext.String(host))
	}
	usesPassword := slices.Contains([]string{"caching_sha2_password", "sha256_password", "mysql_native_password"}, plugin)
	all := append(slices.Clone(a.others),
		verify.Object{Kind: verify.Account, Name: a.name, Text: options, Plugin: plugin,
			Create: "ALTER USER " + a.name + " " + options + ";", Drop: "DROP USER " + a.name + ";",
			Copy: send("CREATE USER IF NOT EXISTS", " "+options+expiry)},
		verify.Object{Kind: verify.Password, Name: a.name, Text: digest + expiry, Plugin: plugin, Idle: expired,
			Set: usesPassword && digest != "" && !expired, Salted: plugin != "mysql_native_password", Copy: send("ALTER USER IF EXISTS", "")})
	if !usesPassword {
		all[len(all)-1].Text += plugin
	}
	if second := a.row[12]; second != "" {
		// A replica can retain only a first password of this plugin. After two swaps it has both, and the master has taken both all the time.
		swap := fmt.Sprintf(swapPasswordsSQL, sqltext.String("ALTER USER IF EXISTS "+a.name+" IDENTIFIED WITH "+sqltext.Identifier(plugin)),
			sqltext.String(user), sqltext.String(host))
		all = append(all, verify.Object{Kind: verify.SecondPassword, Name: a.name, Text: second, Plugin: plugin, Idle: expired, Set: true,
			Salted: plugin != "mysql_native_password", Copy: strings.Join([]string{send("ALTER USER IF EXISTS", ""), swap, swap}, "\n")})
	}
	if len(a.defaultRoles) > 0 {
		slices.Sort(a.defaultRoles)
		roles := strings.Join(a.defaultRoles, ", ")
		all = append(all, verify.Object{Kind: verify.DefaultRoles, Name: a.name, Text: roles,
			Create: "ALTER USER " + a.name + " DEFAULT ROLE " + roles + ";"})
	}
	for on := range a.grants {
		all = append(all, a.grant(on))
	}
	return all
}

// options returns the clauses of CREATE USER that decide whether and how often a client gets in.
func (a *account) options() string {
	tls, cipher, issuer, subject, limits, lifetime, locked := a.row[5], a.row[6], a.row[7], a.row[8], a.row[9], a.row[10], a.row[11]
	require := map[string]string{"": " NONE", "ANY": " SSL", "X509": " X509"}[tls]
	for _, clause := range [][2]string{{"CIPHER", cipher}, {"ISSUER", issuer}, {"SUBJECT", subject}} {
		if clause[1] != "" {
			require += " " + clause[0] + " " + sqltext.String(clause[1])
		}
	}
	return fmt.Sprintf("REQUIRE%s WITH %s PASSWORD EXPIRE %s ACCOUNT %s", require, limits, lifetime, locked)
}

// grant returns the account's privileges on one target.
func (a *account) grant(on target) verify.Object {
	privileges := slices.Compact(slices.Sorted(slices.Values(a.grants[on])))
	o := verify.Object{Kind: verify.Grant, Privileges: privileges, Text: strings.Join(privileges, ", ")}
	switch {
	case on.Database == "":
		o.Name = "*.*"
	case on.Table == "":
		o.Name = sqltext.Identifier(on.Database) + ".*"
	case on.kind != "":
		o.Name, o.Group = routineGroup(on.kind, on.Name), routineGroup(on.kind, on.Name)
	default:
		o.Name = on.String()
	}
	o.Name = "ON " + o.Name + " TO " + a.name
	o.Create = "GRANT " + o.Text + " " + o.Name + ";"
	if on.dynamic {
		// What GRANT ALL and an upgrade give to an administrator depends on the version and the plugins of each server.
		global := a.grants[target{}]
		o.Name, o.Idle = "of dynamic privileges "+o.Name, slices.Contains(global, "SUPER") || slices.Contains(global, "RELOAD")
	}
	return o
}
