package hosts

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// Platform is how one vendor's package lays MySQL out. Only Debian sid has its real package. The others are imitated with conda-forge's
// programs on Debian 12, whose systemd is that of RHEL 9.
type Platform struct {
	Name string
	// Series is that of an imitated platform's MySQL, and empty for the real package.
	Series string
	Unit   string
	// Service are the lines of the unit that differ between vendors. Disabled is true if the package does not enable it.
	Service  []string
	Disabled bool
	// Program is mysqld, and Capability its file capability.
	Program, Capability string
	// MyCnf is the first option file. It includes the directory of Options, the package's own, unless both are one file.
	MyCnf, Options   string
	Settings         []string
	Socket, ErrorLog string
	// Accounts is the SQL that the package runs at a new server. FirstLogin is the script by which a person lets root log in.
	Accounts, FirstLogin string
	// SELinux is true if the unit's mysqld may connect only to MySQL's ports.
	SELinux bool
}

// The platforms that scenarios name.
const (
	ubuntu    = "ubuntu"
	oracleDeb = "oracle-deb"
	oracleRPM = "oracle-rpm"
	redHat    = "redhat"
	percona   = "percona"
	debianSid = "debian-sid"
)

const (
	rootBySocket = "INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'; ALTER USER root@localhost IDENTIFIED WITH auth_socket;"
	// ownPassword gives root a password that no other host has.
	ownPassword = `new="Own-$RANDOM-$RANDOM"
		MYSQL_PWD=First-1-password mysql --connect-expired-password -e "ALTER USER USER() IDENTIFIED BY '$new'"
		(umask 077; printf '[client]\npassword = %s\n' "$new" >~/.my.cnf)`
	firstPassword = "ALTER USER root@localhost IDENTIFIED BY 'First-1-password'"
	pidFile       = "pid-file = /run/mysqld/mysqld.pid"
)

// Platforms lists the platforms, the default first.
var Platforms = []Platform{
	deb(Platform{Name: ubuntu, Series: "8.0", Service: []string{"PIDFile=/run/mysqld/mysqld.pid", "TimeoutSec=infinity"},
		Settings: []string{"bind-address = 127.0.0.1"},
		Accounts: rootBySocket + "CREATE USER 'debian-sys-maint'@localhost IDENTIFIED BY 'Maint-of-HOST'; " +
			"GRANT ALL ON *.* TO 'debian-sys-maint'@localhost WITH GRANT OPTION"}),
	deb(Platform{Name: oracleDeb, Series: "8.4", Service: []string{"TimeoutSec=0"}, Settings: []string{pidFile},
		Accounts: firstPassword, FirstLogin: ownPassword}),
	deb(Platform{Name: percona, Series: "8.0", Service: []string{"TimeoutSec=600"}, Settings: []string{pidFile},
		Accounts: rootBySocket + "CREATE USER 'percona.telemetry'@localhost IDENTIFIED BY RANDOM PASSWORD ACCOUNT LOCK; " +
			"GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO 'percona.telemetry'@localhost"}),
	rpm(Platform{Name: redHat, Series: "8.4", Service: []string{"TimeoutSec=300", "PrivateTmp=yes"}, Disabled: true,
		Program: "/usr/libexec/mysqld", Capability: "cap_sys_nice=ep", Options: "/etc/my.cnf.d/mysql-server.cnf",
		ErrorLog: "/var/log/mysql/mysqld.log"}),
	rpm(Platform{Name: oracleRPM, Series: "8.4", Service: []string{"TimeoutSec=0"}, Program: "/usr/sbin/mysqld", Options: "/etc/my.cnf",
		ErrorLog: "/var/log/mysqld.log", FirstLogin: ownPassword,
		Accounts: "INSTALL COMPONENT 'file://component_validate_password'; " + firstPassword + " PASSWORD EXPIRE"}),
	deb(Platform{Name: debianSid}),
}

// deb adds what the .deb packages have in common.
func deb(p Platform) Platform {
	p.Unit, p.Program, p.MyCnf, p.Options = "mysql", "/usr/sbin/mysqld", "/etc/mysql/my.cnf", "/etc/mysql/mysql.conf.d/mysqld.cnf"
	p.Socket, p.ErrorLog = "/run/mysqld/mysqld.sock", "/var/log/mysql/error.log"
	return p
}

// rpm adds what the .rpm packages have in common.
func rpm(p Platform) Platform {
	p.Unit, p.MyCnf, p.Socket, p.Settings, p.SELinux = "mysqld", "/etc/my.cnf", "/var/lib/mysql/mysql.sock", []string{pidFile}, true
	return p
}

// PlatformNamed returns a platform. Without a name it is that of FAILOVERD_PLATFORM, or the default.
func PlatformNamed(name string) (Platform, error) {
	name = cmp.Or(name, os.Getenv("FAILOVERD_PLATFORM"), Platforms[0].Name)
	var names []string
	for _, p := range Platforms {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return Platform{}, fmt.Errorf("there is no platform %q, but %s", name, strings.Join(names, ", "))
}

// suite returns the release of Debian below the platform. The stable ones have no MySQL.
func (p Platform) suite() string {
	if p.Series == "" {
		return "sid"
	}
	return "bookworm"
}

// variables are NAME=value for scripts on the hosts. MYSQL_UNIX_PORT stands for the socket that a vendor compiles in.
func (p Platform) variables() []string {
	return []string{"UNIT=" + p.Unit, "MY_CNF=" + p.MyCnf, "OPTIONS=" + p.Options, "ERROR_LOG=" + p.ErrorLog, "MYSQL_UNIX_PORT=" + p.Socket}
}

// layout is the environment of platform.sh.
func (p Platform) layout() []string {
	return append(p.variables(), "SERIES="+p.Series, "PROGRAM="+p.Program, "CAPABILITY="+p.Capability, "ACCOUNTS="+p.Accounts,
		"SERVICE="+strings.Join(p.Service, "\n"), "SETTINGS="+strings.Join(p.Settings, "\n"), fmt.Sprint("DISABLED=", p.Disabled))
}

// PlatformOfSeries returns the platform of FAILOVERD_PLATFORM, or else the first that has this series of MySQL.
func PlatformOfSeries(series string) (Platform, error) {
	if os.Getenv("FAILOVERD_PLATFORM") != "" {
		return PlatformNamed("")
	}
	for _, p := range Platforms {
		if p.Series == series {
			return p, nil
		}
	}
	return Platform{}, fmt.Errorf("no platform has MySQL %s", series)
}
