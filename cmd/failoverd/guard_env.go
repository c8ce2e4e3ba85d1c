package main

import (
	"cmp"
	"errors"
	"io/fs"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/systemd"
)

// guardEnvFile has the watchers' addresses and the certificate of a database server.
const guardEnvFile = "/etc/failoverd/guard.env"

// guardClient returns the client that mysqld's unit uses. As there, guardEnvFile wins over the environment, in which an
// operator has another certificate. Flags win over both.
func (c *cli) guardClient() (*api.Client, error) {
	if err := c.readGuardEnv(guardEnvFile); err != nil {
		return nil, err
	}
	return c.client()
}

// readGuardEnv fills the connection settings that flags left empty from an environment file. The file may be missing.
func (c *cli) readGuardEnv(path string) error {
	with := &c.connection
	env, err := systemd.ReadEnvironmentFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && len(with.endpoints) == 0 {
		return exitf(exitUsage, "%v", err).withHint("run this as root, as mysqld's unit does")
	}
	if len(with.endpoints) == 0 {
		with.endpoints = strings.FieldsFunc(env["FAILOVERD_ENDPOINTS"], func(r rune) bool { return r == ',' || r == ' ' })
	}
	with.ca = cmp.Or(with.ca, env["FAILOVERD_CA"])
	with.cert = cmp.Or(with.cert, env["FAILOVERD_CERT"])
	with.key = cmp.Or(with.key, env["FAILOVERD_KEY"])
	return nil
}
