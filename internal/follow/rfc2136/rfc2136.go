// Package rfc2136 keeps the products' records in a DNS zone up to date, by dynamic updates (RFC 2136) signed with TSIG (RFC 8945). BIND,
// Knot, PowerDNS and Windows accept them. The package must not compute the records: package record does.
package rfc2136

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/publish"
)

// Config is the dns section of a target: the zone, its primary server, the TSIG key and the DNS names of each product.
type Config struct {
	Server   string                  `yaml:"server"` // the primary, host or host:port
	Zone     string                  `yaml:"zone"`
	TTL      time.Duration           `yaml:"ttl"` // default record.DefaultTTL
	Key      Key                     `yaml:"key"`
	Products map[string]record.Names `yaml:"products"`

	syncer record.Syncer // remembers between syncs which products were compared
}

// Key is a TSIG key, as tsig-keygen makes it.
type Key struct {
	Name      string        `yaml:"name"`
	Algorithm string        `yaml:"algorithm"` // default hmac-sha256
	Secret    config.Secret `yaml:"secret"`    // in Base64
}

const defaultAlgorithm = "hmac-sha256"

var algorithms = map[string]string{
	"hmac-sha1": dns.HmacSHA1, "hmac-sha224": dns.HmacSHA224, "hmac-sha256": dns.HmacSHA256, "hmac-sha384": dns.HmacSHA384,
	"hmac-sha512": dns.HmacSHA512,
}

// Check validates the dns section. It returns the invalid key and the reason, or two empty strings.
func (c *Config) Check() (key, why string) {
	if host, port, err := net.SplitHostPort(c.address()); err != nil || host == "" || port == "" {
		return "server", "is not host:port of the zone's primary server"
	}
	if _, valid := dns.IsDomainName(c.Zone); !valid || c.Zone == "" {
		return "zone", fmt.Sprintf("%q is not the name of a zone", c.Zone)
	}
	if why := record.CheckTTL(c.TTL); why != "" {
		return "ttl", why
	}
	if _, valid := dns.IsDomainName(c.Key.Name); !valid || c.Key.Name == "" {
		return "key.name", "is not the name of a key: tsig-keygen makes one, for the server's configuration and for here"
	}
	if c.algorithm() == "" {
		return "key.algorithm", fmt.Sprintf("%q is not hmac-sha256, hmac-sha512, hmac-sha384, hmac-sha224 or hmac-sha1", c.Key.Algorithm)
	}
	if err := c.Key.Secret.Check(true); err != nil {
		return "key.secret", err.Error()
	}
	return record.Check(c.Products, c.Zone)
}

// Name identifies this DNS target in logs, reports and the state file.
func (c *Config) Name() string { return "dns " + c.Server + " " + c.Zone }

// Sync updates the DNS records of all products to d, or only compares them if dry is set. It returns one line for each change.
func (c *Config) Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error) {
	return c.withSession(ctx, d, func(job record.Job) ([]string, error) { return c.syncer.Sync(ctx, job, dry) })
}

// Move updates the DNS records of the named products only. It returns one line for each change.
func (c *Config) Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error) {
	return c.withSession(ctx, d, func(job record.Job) ([]string, error) { return c.syncer.Move(ctx, job, products) })
}

// withSession connects to the DNS server and runs work with that connection as the job's Zone. The connection is closed when ctx ends. It
// returns the list of changes from work.
func (c *Config) withSession(ctx context.Context, d *publish.Document, work func(record.Job) ([]string, error)) ([]string, error) {
	s, err := c.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer s.connection.Close()
	defer context.AfterFunc(ctx, func() { _ = s.connection.Close() })()
	return work(record.Job{Zone: s, Document: d, Products: c.Products, TTL: c.TTL, Lookup: record.SystemLookup})
}

// address returns the DNS server's host:port. The default port is 53.
func (c *Config) address() string {
	if _, _, err := net.SplitHostPort(c.Server); err != nil && c.Server != "" {
		return net.JoinHostPort(strings.Trim(c.Server, "[]"), "53")
	}
	return c.Server
}

func (c *Config) algorithm() string {
	if c.Key.Algorithm == "" {
		return algorithms[defaultAlgorithm]
	}
	return algorithms[strings.ToLower(c.Key.Algorithm)]
}

// secret reads the TSIG key's secret, and checks that it is Base64.
func (c *Config) secret() (string, error) {
	secret, err := c.Key.Secret.Read()
	if err != nil {
		return "", err
	}
	if _, err := base64.StdEncoding.DecodeString(secret); err != nil {
		return "", fmt.Errorf("the secret of the key %s is not in Base64: it is what tsig-keygen writes between quotes", c.Key.Name)
	}
	return secret, nil
}
