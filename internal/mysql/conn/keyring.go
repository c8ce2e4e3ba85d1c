package conn

import (
	"context"
	"database/sql/driver"
	"fmt"
	"strings"

	mysqldriver "github.com/go-sql-driver/mysql"
)

// keyring supplies an account's current passwords. It is called at each login, because passwords are rotated while connections are in use.
type keyring struct{ passwords func() []string }

// WithKeyring returns a copy of the account whose password can be rotated. passwords returns the current ones, newest first. If it returns
// none, a.Password is used.
func (a Account) WithKeyring(passwords func() []string) Account {
	a.keyring = &keyring{passwords}
	return a
}

// Passwords returns the passwords that the account may currently have, the newest first. There is at least one.
func (a Account) Passwords() []string {
	if a.keyring != nil {
		if all := a.keyring.passwords(); len(all) > 0 {
			return all
		}
	}
	return []string{a.Password}
}

// tryPasswords calls login with each password, until one is not refused. It returns that password, or else the newest.
func (a Account) tryPasswords(login func(password string) error) (string, error) {
	all := a.Passwords()
	for _, password := range all {
		if err := login(password); len(all) == 1 || ErrorNumber(err) != CodeAccessDenied {
			return password, err
		}
	}
	return all[0], login(all[0]) // the server may have got it between two tries
}

// Connector returns a driver.Connector for config that tries each of the account's passwords in turn, instead of config.Passwd.
func (a Account) Connector(config *mysqldriver.Config) driver.Connector {
	return keyringConnector{connector{config: config, account: a}}
}

// keyringConnector is a driver.Connector that tries each password of an account.
type keyringConnector struct{ connector }

// Connect logs in with the first password that the server accepts. It implements driver.Connector.
func (c keyringConnector) Connect(ctx context.Context) (cn driver.Conn, err error) {
	tried, err := c.account.tryPasswords(func(password string) (err error) {
		once, config := c.connector, *c.config
		config.Passwd, once.config = password, &config
		cn, err = once.Connect(ctx)
		return err
	})
	return cn, withSpaceHint(err, tried)
}

// withSpaceHint names a space around a refused password. Editors do not show it, and it cannot be trimmed: a password may have it.
func withSpaceHint(err error, password string) error {
	if ErrorNumber(err) != CodeAccessDenied || password == strings.TrimSpace(password) {
		return err
	}
	return fmt.Errorf("%w; the configured password begins or ends with a space", err)
}

// Accepted returns the account with the one password that the server accepts now, for clients that cannot try several, such as a replica.
// It makes a test login only if the account has several passwords. If the test is inconclusive, it guesses.
func (l Login) Accepted(ctx context.Context) Account {
	account := l.Account
	if all := account.Passwords(); len(all) == 1 {
		return Account{User: account.User, Password: all[0], verifier: account.verifier}
	}
	password, _ := account.tryPasswords(func(password string) error {
		l.Account = Account{User: account.User, Password: password, verifier: account.verifier}
		s := Open(ctx, l, ForReading)
		defer s.Close()
		return s.Err
	})
	return Account{User: account.User, Password: password, verifier: account.verifier}
}
