// Package route53 keeps the products' DNS records in an Amazon Route 53 zone up to date. The package must not compute the records: package
// record does.
package route53

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/publish"
)

// Config is the route53 section of a target: a hosted zone and the DNS names of each product. Credentials come from the AWS default chain.
type Config struct {
	Zone     string                  `yaml:"zone"` // the ID of the hosted zone, Z…
	TTL      time.Duration           `yaml:"ttl"`  // default record.DefaultTTL
	Products map[string]record.Names `yaml:"products"`

	zone   *zone         // nil before the first sync
	syncer record.Syncer // remembers between syncs which products were compared
}

// resyncInterval is long, because all programs of an AWS account share its request rate limit.
const resyncInterval = 5 * time.Minute

var zonePattern = regexp.MustCompile(`^Z[0-9A-Z]{1,31}$`)

// Check validates the route53 section. It returns the invalid key and the reason, or two empty strings.
func (c *Config) Check() (key, why string) {
	if !zonePattern.MatchString(c.Zone) {
		return "zone", fmt.Sprintf("%q is not the ID of a hosted zone, such as Z08932142A1B2C3D4E5F6", c.Zone)
	}
	if why := record.CheckTTL(c.TTL); why != "" {
		return "ttl", why
	}
	return record.Check(c.Products, "")
}

// Name identifies this Route 53 target in logs, reports and the state file.
func (c *Config) Name() string { return "route53 " + c.Zone }

// LookAgain returns how often the zone is synced without a new config.
func (c *Config) LookAgain() time.Duration { return resyncInterval }

// Sync updates the Route 53 records of all products to d, or only compares them if dry is set. It returns one line for each change.
func (c *Config) Sync(ctx context.Context, d *publish.Document, dry bool) (changes []string, err error) {
	job, err := c.job(ctx, d)
	if err != nil {
		return nil, err
	}
	return c.syncer.Sync(ctx, job, dry)
}

// Move updates the Route 53 records of the named products only. It returns one line for each change.
func (c *Config) Move(ctx context.Context, d *publish.Document, products []string) (changes []string, err error) {
	job, err := c.job(ctx, d)
	if err != nil {
		return nil, err
	}
	return c.syncer.Move(ctx, job, products)
}

// job returns the input for a DNS sync of d. It creates the Route 53 client at the first call.
func (c *Config) job(ctx context.Context, d *publish.Document) (record.Job, error) {
	if c.zone == nil {
		cfg, err := loadAWS(ctx)
		if err != nil {
			return record.Job{}, err
		}
		c.zone = newZone(cfg, c.Zone)
	}
	return record.Job{Zone: c.zone, Document: d, Products: c.Products, TTL: c.TTL, Lookup: record.SystemLookup}, nil
}
