// Package haproxy updates the servers in a running HAProxy's backends from the published config, through the runtime API. The package must
// not choose a writer itself.
package haproxy

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// Config is the haproxy section of a target: the stats socket, and the backends of each product.
type Config struct {
	Socket   string              `yaml:"socket"` // HAProxy's stats socket with "level admin": a path, or host:port
	Products map[string]Backends `yaml:"products"`

	cannotHold sync.Map // the backends already logged as unable to hold clients
}

// Backends are the names of a product's backends.
type Backends struct {
	Writer  string `yaml:"writer"`
	Readers string `yaml:"readers"` // may be empty
}

// Check validates the haproxy section. It returns the invalid key and the reason, or two empty strings.
func (c *Config) Check() (key, why string) {
	if _, _, err := net.SplitHostPort(c.Socket); err != nil && !filepath.IsAbs(c.Socket) {
		return "socket", "is neither the path of a socket nor host:port"
	}
	if len(c.Products) == 0 {
		return "products", "is missing: name the backends of each product, {shop: {writer: shop_rw, readers: shop_ro}}"
	}
	owners := map[string]string{}
	for _, product := range slices.Sorted(maps.Keys(c.Products)) {
		b := c.Products[product]
		if b.Writer == "" {
			return "products." + product, "has no writer: give the name of a backend"
		}
		for _, name := range []string{b.Writer, b.Readers} {
			if strings.ContainsAny(name, " \t\r\n;/\\") {
				return "products." + product, fmt.Sprintf("%q is not the name of a backend", name)
			}
			if owner := owners[name]; owner != "" && name != "" {
				return "products." + product, fmt.Sprintf("backend %s is already one of %s: writers and readers of each product need backends of "+
					"their own", name, owner)
			}
			owners[name] = product
		}
	}
	return "", ""
}

// Name identifies this HAProxy target in logs, reports and the state file.
func (c *Config) Name() string { return "haproxy " + c.Socket }

// LookAgain returns the resync interval. It is short, because a reloaded HAProxy has no writers until the next sync.
func (c *Config) LookAgain() time.Duration { return time.Second }

// Sync points the backends of all products at the servers in d, or only compares them if dry is set. It returns one line for each change. A
// failing product does not delay the others.
func (c *Config) Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error) {
	return c.syncProducts(ctx, d, slices.Sorted(maps.Keys(c.Products)), dry, false)
}

// Move updates the backends of the named products only, and gives up on a slow backend after moveTimeout.
func (c *Config) Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error) {
	return c.syncProducts(ctx, d, products, false, true)
}
