package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/systemd"
)

// GuardEnvFile is the environment file on a database host that names the watchers' addresses and the host's certificate.
const GuardEnvFile = "/etc/failoverd/guard.env"

// GuardClient returns an API client with the same settings as in mysqld's systemd unit. GuardEnvFile overrides the environment, which may
// name an operator's certificate. Flags override both.
func (c *Kit) GuardClient() (*api.Client, error) {
	if err := c.readGuardEnv(GuardEnvFile); err != nil {
		return nil, err
	}
	return c.Client()
}

// OwnGuardClient is GuardClient for a person's command. It ignores the operator's certificate that their environment may name.
func (c *Kit) OwnGuardClient() (*api.Client, error) {
	c.connection.Cert, c.connection.key = "", ""
	return c.GuardClient()
}

// readGuardEnv fills the connection settings that flags left empty from an environment file. The file may be missing.
func (c *Kit) readGuardEnv(path string) error {
	with := &c.connection
	env, err := systemd.ReadEnvironmentFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && len(with.endpoints) == 0 {
		return Exitf(ExitUsage, "%v", err).WithHint("run this as root, as mysqld's unit does")
	}
	if len(with.endpoints) == 0 {
		with.endpoints = strings.FieldsFunc(env["FAILOVERD_ENDPOINTS"], func(r rune) bool { return r == ',' || r == ' ' })
	}
	with.ca = cmp.Or(with.ca, env["FAILOVERD_CA"])
	with.Cert = cmp.Or(with.Cert, env["FAILOVERD_CERT"])
	with.key = cmp.Or(with.key, env["FAILOVERD_KEY"])
	return nil
}
