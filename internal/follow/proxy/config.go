package proxy

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/socket"
)

// Config is one entry of "proxies" in follow.yaml: a product and the addresses to listen on.
type Config struct {
	// Product is the product whose servers the proxy connects to. It may be empty while only one product is published.
	Product string `yaml:"product"`
	// Writer and Readers are the ports to listen on, HOST:PORT, or the absolute paths of Unix sockets. One of them may be empty.
	Writer  string `yaml:"writer"`
	Readers string `yaml:"readers"`
	// Zone is the zone of this web server. Readers in that zone are preferred.
	Zone string `yaml:"zone"`
	// Wait is how long a new connection may wait for a server. Default 10s.
	Wait time.Duration `yaml:"wait"`
}

// Parse parses the value of the flag --proxy: [PRODUCT=]HOST:PORT or [PRODUCT=]/PATH.
func Parse(text string) (Config, error) {
	product, addr, named := strings.Cut(text, "=")
	if !named || filepath.IsAbs(text) {
		product, addr, named = "", text, false
	}
	c := Config{Product: product, Writer: addr}
	_, why := c.Check()
	switch {
	case why != "" && filepath.IsAbs(addr):
		return Config{}, fmt.Errorf("%q %s", addr, why)
	case why != "" || named && product == "":
		return Config{}, fmt.Errorf("%q is not [PRODUCT=]HOST:PORT, such as shop=127.0.0.1:3306, nor [PRODUCT=]/PATH of a Unix socket", text)
	}
	return c, nil
}

// Check validates c. It returns the invalid key and the reason, or two empty strings.
func (c Config) Check() (key, why string) {
	if c.Writer == "" && c.Readers == "" {
		return "writer", "is missing, and readers too: name a port to listen on, such as 127.0.0.1:3306"
	}
	for _, port := range []struct{ key, addr string }{{"writer", c.Writer}, {"readers", c.Readers}} {
		if filepath.IsAbs(port.addr) {
			if err := socket.CheckPath(port.addr); err != nil {
				return port.key, "is too long: " + err.Error()
			}
		} else if port.addr != "" && !isHostPort(port.addr) {
			return port.key, "is not HOST:PORT, such as 127.0.0.1:3306, nor the absolute path of a Unix socket"
		}
	}
	if c.Writer == c.Readers {
		return "readers", "is the port of the writer too"
	}
	if c.Wait < 0 || c.Wait > maxWait {
		return "wait", fmt.Sprintf("is not a time from 0 to %s", maxWait)
	}
	return "", ""
}

// isHostPort reports whether addr is HOST:PORT. The host is required, so that omitting it cannot open the port on all interfaces.
func isHostPort(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	number, portErr := strconv.ParseUint(port, 10, 16)
	return err == nil && host != "" && portErr == nil && number > 0
}

// port is a listen address, TCP or Unix socket, and whether it is for writes or reads.
type port struct {
	addr    string
	purpose purpose
}

func (p port) isSocket() bool { return filepath.IsAbs(p.addr) }

// ports returns the configured listen addresses, each with its purpose: the one for writes first, then the one for reads.
func (c Config) ports() []port {
	return slices.DeleteFunc([]port{{c.Writer, writes}, {c.Readers, reads}}, func(p port) bool { return p.addr == "" })
}

// Ports returns the configured listen addresses, the writer's first.
func (c Config) Ports() []string {
	var out []string
	for _, p := range c.ports() {
		out = append(out, p.addr)
	}
	return out
}

// Name identifies the proxy in logs and in reports to the watchers.
func (c Config) Name() string { return "proxy " + c.Ports()[0] }
