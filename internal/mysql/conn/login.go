// Package conn logs in to a MySQL server. It has what the adapter and doctor share: the accounts and their privileges, a session with fixed
// settings, and the meaning of errors. The package must not put a password into an error.
package conn

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
)

// Account is a MySQL account with its password.
type Account struct {
	User     string
	Password string
	keyring  *keyring // supplies rotating passwords; nil if there is only Password
	verifier Verifier // nil if every server is sent the password
}

// String returns only the user name, so that printing an account never shows its password.
func (a Account) String() string { return a.User }

// GoString formats the account for %#v, without its password.
func (a Account) GoString() string { return "Account(" + a.User + ")" }

// Login holds the settings for connecting to one server: address, account, TLS and timeout.
type Login struct {
	// Addr is host:port.
	Addr    string
	Account Account
	// TLS is required if it is set. With nil, sessions encrypt where the server offers it.
	TLS *tls.Config
	// Timeout bounds the login and each call, 2 s when zero.
	Timeout time.Duration
}

// ConnectTimeout limits the TCP connect only. The MySQL handshake is limited by the caller's deadline.
const ConnectTimeout = time.Second

// WithDefaults returns l with the default timeout if it has none. It fails if the address is invalid or the user is empty.
func (l Login) WithDefaults() (Login, error) {
	if _, _, err := net.SplitHostPort(l.Addr); err != nil {
		return l, fmt.Errorf("server address %q is not host:port", l.Addr)
	}
	if l.Account.User == "" {
		return l, errors.New("server " + l.Addr + ": no account given")
	}
	l.Timeout = cmp.Or(l.Timeout, 2*time.Second)
	return l, nil
}

// DriverConfig returns the configuration for go-sql-driver, with the session settings.
func (l Login) DriverConfig() *mysqldriver.Config {
	d := mysqldriver.NewConfig()
	d.Net, d.Addr = "tcp", l.Addr
	d.User, d.Passwd = l.Account.User, l.Account.Password
	d.TLS = l.TLS
	d.Timeout = ConnectTimeout
	d.Logger = &mysqldriver.NopLogger{}
	d.InterpolateParams = true
	d.ConnectionAttributes = "program_name:failoverd"
	d.Params = defaultParams
	return d
}

// UnlimitedConfig returns a go-sql-driver configuration for statements that may take long. Only the TCP connect has a time limit.
func (l Login) UnlimitedConfig(connectTimeout time.Duration) *mysqldriver.Config {
	d := l.DriverConfig()
	d.Timeout, d.Params = connectTimeout, SessionSettings()
	return d
}
