package app

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/textfile"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/doctor"
)

// Credentials returns a watcher's MySQL accounts (probe, control, replication) and TLS settings. It reads the password and CA files.
func Credentials(m config.MySQL) (c mysql.Credentials, err error) {
	for _, account := range []struct {
		name string
		from config.Account
		to   *mysql.Account
	}{{"probe", m.Probe, &c.Probe}, {"control", m.Control, &c.Control}, {"replication", m.Replication, &c.Replication.Account}} {
		password, err := account.from.Password.Read()
		if err != nil {
			return c, fmt.Errorf("mysql.%s.password: %w", account.name, err)
		}
		*account.to = mysql.Account{User: account.from.User, Password: password}
	}
	c.Replication.TLS, c.Replication.CA, c.Replication.AnyHost = m.ReplicationTLS, m.CA, m.Verify == config.VerifyCA
	if m.CA != "" {
		c.TLS, err = MySQLTLS(m.CA, m.Verify)
	}
	return c, err
}

// WithKeyrings returns c with each account set to log in with the passwords that the function passwords returns for it, from the replicated
// journal. An account that has none there keeps the password in c.
func WithKeyrings(c mysql.Credentials, passwords func(journal.Account) []string) mysql.Credentials {
	c.Probe = c.Probe.WithKeyring(func() []string { return passwords(journal.ProbeAccount) })
	c.Control = c.Control.WithKeyring(func() []string { return passwords(journal.ControlAccount) })
	c.Replication.Account = c.Replication.Account.WithKeyring(func() []string { return passwords(journal.ReplicationAccount) })
	return c
}

// MySQLTLS returns the TLS settings for MySQL servers whose certificates are signed by the CA in the file at path.
// The host name is verified too, unless verify is config.VerifyCA.
func MySQLTLS(path, verify string) (*tls.Config, error) {
	pem, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("mysql.ca: %w", err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("mysql.ca: %s holds no PEM certificate", path)
	}
	if verify == config.VerifyCA {
		return mysql.VerifyCA(pool), nil
	}
	return &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, nil
}

// ToAPIFindings converts found, the results of checking MySQL servers against failoverd's requirements, to the API's type, and labels each
// with product.
func ToAPIFindings(product string, found []doctor.Finding) []api.Finding {
	out := make([]api.Finding, 0, len(found))
	levels := map[doctor.Level]string{doctor.OK: api.LevelOK, doctor.Warn: api.LevelWarn, doctor.Fail: api.LevelError}
	for _, f := range found {
		text := f.Found
		if f.Level != doctor.OK && f.Why != "" {
			text += ": " + f.Why
		}
		out = append(out, api.Finding{Product: product, Server: f.Server, Level: levels[f.Level], Check: f.Requirement, Text: text,
			Found: f.Found, Fix: f.Mend})
	}
	return out
}
