package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// SystemClient is the client file for all users of a machine.
const SystemClient = "/etc/failoverd/client.yaml"

// Client is client.yaml: where the command line finds the watchers, and the certificate that it shows them.
type Client struct {
	Endpoints []string `yaml:"endpoints"`
	CA        string   `yaml:"ca"`
	Cert      string   `yaml:"cert"`
	Key       string   `yaml:"key"`
}

// FindClient returns the path of the client file: the one that FAILOVERD_CLIENT names, else the user's own if it is there, else
// system if it may be there. It returns "" for none.
func FindClient(env func(string) string, system string) string {
	if named := env("FAILOVERD_CLIENT"); named != "" {
		return named
	}
	dir := env("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(env("HOME"), ".config")
	}
	own := filepath.Join(dir, "failoverd", "client.yaml")
	if _, err := os.Lstat(own); err == nil && filepath.IsAbs(own) {
		return own
	}
	if _, err := os.Lstat(system); err == nil || errors.Is(err, os.ErrPermission) {
		return system
	}
	return ""
}

// LoadClient reads a client file. Every key may be missing.
func LoadClient(path string) (Client, error) {
	var c Client
	_, err := load(path, &c) // a warning would be repeated by every command
	return c, err
}

func (c *Client) addresses() []string { return c.Endpoints }

func (c *Client) paths() []*string { return []*string{&c.CA, &c.Cert, &c.Key} }

func (c *Client) check() (place string, err error) {
	for i, endpoint := range c.Endpoints {
		if strings.TrimSpace(endpoint) == "" || strings.Contains(endpoint, ",") {
			return fmt.Sprintf("$.endpoints[%d]", i), fmt.Errorf("%q is not one watcher's host:port", endpoint)
		}
	}
	return "", nil
}
