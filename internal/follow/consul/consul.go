// Package consul writes each product's writer to Consul's key-value store. It uses orchestrator's key layout, so existing consumers keep
// working. The package must not choose a writer itself.
package consul

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/publish"
)

// Config is the consul section of a target. The key Prefix/PRODUCT is the writer's host:port; below it are hostname, port, ipv4, ipv6 and
// epoch.
type Config struct {
	URL    string        `yaml:"url"`    // the Consul agent, such as http://127.0.0.1:8500
	CA     string        `yaml:"ca"`     // PEM file with the CAs for https; default: the system's CAs
	Prefix string        `yaml:"prefix"` // default mysql/master
	Token  config.Secret `yaml:"token"`
}

const defaultPrefix = "mysql/master"

// Check validates the consul section. It returns the invalid key and the reason, or two empty strings.
func (c *Config) Check() (key, why string) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" {
		return "url", "is not http://host:port"
	}
	if c.CA != "" && u.Scheme != "https" {
		return "ca", "is for https://, and url is " + c.URL
	}
	if err := c.Token.Check(false); err != nil {
		return "token", err.Error()
	}
	return "", ""
}

// Name identifies this Consul target in logs, reports and the state file.
func (c *Config) Name() string { return "consul " + c.URL + "/" + c.prefix() }

func (c *Config) prefix() string {
	if prefix := strings.Trim(c.Prefix, "/"); prefix != "" {
		return prefix
	}
	return defaultPrefix
}

// Sync writes each product's writer to Consul, or only compares if dry is set, and returns one line for each change. It changes a product's
// keys atomically, and not at all if another follower has written a newer epoch. A product that has no writer, or is no longer published,
// keeps its keys.
func (c *Config) Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error) {
	return c.syncProducts(ctx, d, slices.Sorted(maps.Keys(d.Products)), dry)
}

// Move updates the Consul keys of the named products only. It returns one line for each change.
func (c *Config) Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error) {
	return c.syncProducts(ctx, d, products, false)
}
