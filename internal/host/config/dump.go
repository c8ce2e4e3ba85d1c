package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/endpoints"
)

// Dump is the configuration file of a dump service, which takes the backups of a product. Relative paths in it are relative to its
// directory.
type Dump struct {
	Product string     `yaml:"product"`
	Server  DumpServer `yaml:"server"`
	MySQL   DumpMySQL  `yaml:"mysql"`
	// Watchers tell the service what to do. Without any, snapshots are taken on schedule only.
	Watchers DumpWatchers `yaml:"watchers"`
	// Stores are the object stores for the backups, the preferred store first.
	Stores     []DumpStore `yaml:"stores"`
	Encryption Encryption  `yaml:"encryption"`
	// Every is how often a snapshot is due, on the wall clock.
	Every time.Duration `yaml:"every"`
	// Workers is the number of MySQL sessions that read in parallel.
	Workers int `yaml:"workers"`
	// BytesPerSecond limits the rate of reads from the server; 0 is unlimited.
	BytesPerSecond int64     `yaml:"bytesPerSecond"`
	Retention      Retention `yaml:"retention"`
	Ship           Ship      `yaml:"ship"` // binary log shipping
	Base           Base      `yaml:"base"` // physical backups by CLONE
	Drill          Drill     `yaml:"drill"`
	Scrub          Scrub     `yaml:"scrub"` // comparison of all data with the backup
	Restore        Restore   `yaml:"restore"`
	Log            Log       `yaml:"log"`
}

// DumpServer is the MySQL server that a dump service backs up.
type DumpServer struct {
	Name string `yaml:"name"` // as in the inventory
	Addr string `yaml:"addr"` // host:port
}

// DumpMySQL has the dump service's MySQL account and TLS settings. `failoverd grants --dump` prints how to create the account.
type DumpMySQL struct {
	User     string `yaml:"user"`
	Password Secret `yaml:"password"`
	// CA makes the connection require TLS and verify it.
	CA string `yaml:"ca"`
	// Verify selects how the server's certificate is verified: VerifyIdentity or VerifyCA.
	Verify string `yaml:"verify"`
}

// DumpWatchers has the watchers' API addresses and the dump service's client certificate.
type DumpWatchers struct {
	Endpoints []string `yaml:"endpoints"` // https://host:port
	TLS       TLS      `yaml:"tls"`
}

// DumpStore is one object store for backups.
type DumpStore struct {
	Name string `yaml:"name"`
	// URL is one that object.ParseURL takes.
	URL string `yaml:"url"`
	S3  S3     `yaml:"s3"`
	// ObjectLock keeps everybody, this service included, from removing what was stored.
	ObjectLock ObjectLock `yaml:"objectLock"`
}

// ObjectLock is the S3 Object Lock retention for snapshots, their data and the binary log. The bucket needs versioning, Object Lock, and a
// lifecycle rule that removes noncurrent versions: a deleted backup stays until its lock expires.
type ObjectLock struct {
	// Mode is "compliance", which cannot be lifted, or "governance", which a special permission lifts. Nothing is locked
	// when it is empty.
	Mode string `yaml:"mode"`
	Days int    `yaml:"days"`
}

// Encryption has the keys for encrypting backups with age (age-encryption.org).
type Encryption struct {
	// Recipients are public keys, "age1…". By default they are the keys in the stored backup policy, plus the public key of Identity.
	Recipients []string `yaml:"recipients"`
	// Identity is a file with a private key. Without it this machine cannot read backups: every snapshot is stored in full, and there are no
	// drills.
	Identity string `yaml:"identity"`
	// Plain chooses backups in clear. Without that choice or a key, a new store gets no backups.
	Plain bool `yaml:"plain"`
}

// OwnIdentityFile returns where the dump service keeps the identities that it has made itself, or has got from the watchers.
func (c Dump) OwnIdentityFile() string {
	return filepath.Join(DumpStateDir(), "identity-"+c.Product+".txt")
}

// IdentityFile returns OwnIdentityFile if that exists, for the service copies the configured keys there too, or else encryption.identity.
func (c Dump) IdentityFile() string {
	if _, err := os.Stat(c.OwnIdentityFile()); err != nil {
		return c.Encryption.Identity
	}
	return c.OwnIdentityFile()
}

// Retention says how long snapshots are kept: all of them, then the first of each hour, then the first of each day. An omitted key is nil,
// and keeps the value of the backup policy that is saved in the stores.
type Retention struct {
	All    *time.Duration `yaml:"all"`
	Hourly *time.Duration `yaml:"hourly"`
	Daily  *time.Duration `yaml:"daily"`
}

// orDefaults returns the three retention periods, with the defaults for unset ones. The defaults apply while the stores have no backup
// policy.
func (r Retention) orDefaults() (all, hourly, daily time.Duration) {
	const day = 24 * time.Hour
	return *cmp.Or(r.All, new(day)), *cmp.Or(r.Hourly, new(7*day)), *cmp.Or(r.Daily, new(30*day))
}

// Ship configures binary log shipping: after what time or size a segment is closed and stored.
type Ship struct {
	// Every is the longest time until a transaction is shipped. A negative value turns shipping off.
	Every time.Duration `yaml:"every"`
	Bytes int64         `yaml:"bytes"`
}

// Base configures physical backups by CLONE: how often they are taken, with which mysqld and in which directory.
type Base struct {
	Every time.Duration `yaml:"every"` // 0: only on request
	// Soonest is the least time after which a base is taken before it is due, because it would halve a recovery. With 0 none is.
	Soonest time.Duration `yaml:"soonest"`
	// Mysqld is the program that receives the clone, and must have the server's version. The default is Drill.Mysqld.
	Mysqld string `yaml:"mysqld"`
	// Dir holds a whole copy of the server's files until it is stored. The default is in DumpStateDir. Without any, no base is taken.
	Dir string `yaml:"dir"`
	// FromBytes makes bases optional: they are taken once the rows are so large, and whenever the server and the disk allow it.
	FromBytes int64 `yaml:"fromBytes"`
	// Keep is how many of the newest bases stay. With 0, the retention alone decides. If it is nil, the stored backup policy decides, and
	// stores that have neither a limit nor a base get DefaultBaseKeep.
	Keep *int `yaml:"keep"`

	// Optional is true if Every is the default. Dir may then be missing.
	Optional bool `yaml:"-"`
}

// Drill configures how often drills run, with which mysqld and in which directory.
type Drill struct {
	Every time.Duration `yaml:"every"` // 0: only on request
	// Mysqld is the program that a drill starts. The default is the mysqld on PATH.
	Mysqld string `yaml:"mysqld"`
	// Dir is the data directory of a drill. It needs room for a whole copy of the database. The default is in DumpStateDir.
	Dir string `yaml:"dir"`
	// InClear lets drills write in clear the tables that MySQL encrypts. Their server has no keyring.
	InClear bool `yaml:"inClear"`

	// Optional is true if Every is the default. A drill for which the host lacks something is then left out, and is no failure.
	Optional bool `yaml:"-"`
}

// Scrub configures how often all data is read again and compared with the backup.
type Scrub struct {
	Every time.Duration `yaml:"every"` // 0: never
	// CopyEvery is how often a snapshot shares nothing with earlier ones.
	CopyEvery time.Duration `yaml:"copyEvery"`
	// AllBytes is the size of the rows up to which each scrub reads all backups. Larger ones are read in turns.
	AllBytes int64 `yaml:"allBytes"`
}

// Restore has the MySQL account with which the dump service restores a backup to an empty server when none can be cloned. It needs root's
// privileges. Without it no server is restored automatically.
type Restore struct {
	User     string `yaml:"user"`
	Password Secret `yaml:"password"`
	// Workers is the number of MySQL sessions that load rows in parallel.
	Workers int `yaml:"workers"`
}

// The defaults of a dump service.
const (
	DefaultEvery     = 15 * time.Minute // between two snapshots
	DefaultWorkers   = 2
	DefaultShipEvery = 5 * time.Second // the longest wait before binary log events are stored
	DefaultShipBytes = 16 << 20
	DefaultScrub     = 24 * time.Hour // between two comparisons of all data with the backup
	DefaultCopyEvery = 7 * 24 * time.Hour
	DefaultScrubAll  = 64 << 20
	DefaultLoaders   = 4 // sessions that load rows in a restore
)

// minSnapshotInterval is the shortest allowed interval between snapshots.
const minSnapshotInterval = 10 * time.Second

// LoadDump reads and validates a dump service's configuration file. Its error names the faulty line.
func LoadDump(path string) (Dump, error) {
	c := defaultDump()
	if err := load(path, &c); err != nil {
		return Dump{}, err
	}
	return c, nil
}

// addresses returns the watchers' addresses. Each may be the path of a file with addresses.
func (c *Dump) addresses() []string { return c.Watchers.Endpoints }

// defaultDump returns the default configuration of a dump service.
func defaultDump() Dump {
	return Dump{Every: DefaultEvery, Workers: DefaultWorkers, Ship: Ship{Every: DefaultShipEvery, Bytes: DefaultShipBytes},
		Scrub: Scrub{Every: DefaultScrub, CopyEvery: DefaultCopyEvery, AllBytes: DefaultScrubAll}, Restore: Restore{Workers: DefaultLoaders},
		Drill: Drill{Every: unwritten}, Base: Base{Every: unwritten, Soonest: DefaultBaseSoonest, FromBytes: unwritten}}
}

// paths returns pointers to the file paths in the configuration, so that relative ones can be made absolute.
func (c *Dump) paths() []*string {
	paths := []*string{&c.MySQL.CA, &c.Watchers.TLS.CA, &c.Watchers.TLS.Cert, &c.Watchers.TLS.Key, &c.Encryption.Identity, &c.Drill.Dir,
		&c.Base.Dir}
	for _, mysqld := range []*string{&c.Drill.Mysqld, &c.Base.Mysqld} {
		if strings.Contains(*mysqld, "/") {
			paths = append(paths, mysqld)
		}
	}
	paths = append(paths, append(c.MySQL.Password.Paths(), c.Restore.Password.Paths()...)...)
	for i := range c.Stores {
		paths = append(paths, c.Stores[i].S3.AccessKey.Paths()...)
		paths = append(paths, c.Stores[i].S3.SecretKey.Paths()...)
	}
	return paths
}

// check completes and validates the configuration. place is the YAML path of the first invalid value.
func (c *Dump) check() (place string, err error) {
	c.fillDefaults()
	if place, err := checkRequired([]requiredValue{
		{"$.product", c.Product, "the product's name, as in the inventory"},
		{"$.server.name", c.Server.Name, "the name of the server to back up, as in the inventory"},
		{"$.server.addr", c.Server.Addr, "host:port of the server to back up"},
		{"$.mysql.user", c.MySQL.User, "the dump account: \"failoverd grants --dump\" prints how to create it"},
	}); err != nil {
		return place, err
	}
	if _, _, err := net.SplitHostPort(c.Server.Addr); err != nil {
		return "$.server.addr", fmt.Errorf("%q is not host:port", c.Server.Addr)
	}
	if err := c.MySQL.Password.Check(true); err != nil {
		return "$.mysql.password", err
	}
	if err := c.Restore.Password.Check(c.Restore.User != ""); err != nil {
		return "$.restore.password", err
	}
	for _, check := range []func() (string, error){c.checkWatchers, c.checkStores, c.checkTimes, c.checkRetention, c.checkBase} {
		if place, err := check(); err != nil {
			return place, err
		}
	}
	return "", nil
}

// checkWatchers validates the section "watchers". place is the YAML path of the first invalid value.
func (c *Dump) checkWatchers() (place string, err error) {
	for i, endpoint := range c.Watchers.Endpoints {
		if u, err := url.Parse(endpoint); !endpoints.IsFile(endpoint) && (err != nil || u.Scheme != "https" || u.Host == "") {
			return fmt.Sprintf("$.watchers.endpoints[%d]", i), fmt.Errorf("%q is not https://host:port", endpoint)
		}
	}
	if len(c.Watchers.Endpoints) == 0 {
		return "", nil
	}
	return checkRequired([]requiredValue{
		{"$.watchers.tls.ca", c.Watchers.TLS.CA, "the CA file of the watchers"},
		{"$.watchers.tls.cert", c.Watchers.TLS.Cert, "this service's certificate: \"failoverd tls cert --role dump\" makes one"},
		{"$.watchers.tls.key", c.Watchers.TLS.Key, "this service's key"},
	})
}

// checkStores validates the backup stores. place is the YAML path of the first invalid value.
func (c *Dump) checkStores() (place string, err error) {
	if len(c.Stores) == 0 {
		return "$.stores", errors.New("missing: at least one {name: NAME, url: s3://BUCKET/PREFIX or file:///DIR}")
	}
	stores := make([]Store, len(c.Stores))
	for i, s := range c.Stores {
		stores[i] = Store{s.Name, s.URL, s.S3}
	}
	if place, err := CheckStores(stores); err != nil {
		return "$.stores" + place, err
	}
	for i, s := range c.Stores {
		if place, err := s.ObjectLock.check(s.URL); err != nil {
			return fmt.Sprintf("$.stores[%d].objectLock%s", i, place), err
		}
	}
	if c.Encryption.Plain && (c.Encryption.Identity != "" || len(c.Encryption.Recipients) > 0) {
		return "$.encryption.plain", errors.New("backups are either in clear or encrypted: remove plain, or the keys")
	}
	for i, r := range c.Encryption.Recipients {
		if !strings.HasPrefix(r, "age1") {
			return fmt.Sprintf("$.encryption.recipients[%d]", i), errors.New("this is not a public key of age, which begins with age1")
		}
	}
	return "", nil
}

// maxLockDays limits the S3 Object Lock to a century. A longer lock is probably a typing error, and could not be undone.
const maxLockDays = 36500

// check validates the lock settings for the store at url. place is the YAML path of the invalid value, relative to objectLock.
func (l ObjectLock) check(url string) (place string, err error) {
	switch {
	case l == ObjectLock{}:
		return "", nil
	case !strings.HasPrefix(url, "s3:"):
		return "", errors.New("failoverd has an object lock only in S3, not at Google, Azure or in a directory: remove objectLock")
	case l.Mode == "":
		return "", errors.New("mode is missing: compliance or governance")
	case l.Mode != "compliance" && l.Mode != "governance":
		return ".mode", fmt.Errorf("%q is neither compliance nor governance", l.Mode)
	case l.Days < 1 || l.Days > maxLockDays:
		return "", fmt.Errorf("days is %d: want 1 to %d", l.Days, maxLockDays)
	}
	return "", nil
}

// checkRetention rejects a retention tier that keeps nothing because the tier before it is longer, as with "6m" meant as six months. place
// is the tier's YAML path.
func (c *Dump) checkRetention() (place string, err error) {
	const units = "The unit m means minutes: six months are 4320h. 0s switches the step off"
	switch all, hourly, daily := c.Retention.orDefaults(); {
	case c.Retention.Daily != nil && daily > 0 && daily < hourly:
		return "$.retention.daily", fmt.Errorf("%s is shorter than hourly (%s), so it keeps nothing. %s", daily, hourly, units)
	case c.Retention.Hourly != nil && hourly > 0 && hourly < min(all, time.Hour):
		return "$.retention.hourly", fmt.Errorf("%s is shorter than all (%s), so it keeps nothing. %s", hourly, all, units)
	}
	return "", nil
}

// checkTimes validates the intervals, retention periods, worker counts and sizes. place is the YAML path of the first invalid value.
func (c *Dump) checkTimes() (place string, err error) {
	all, hourly, daily := c.Retention.orDefaults()
	for _, least := range []struct {
		place        string
		value, least time.Duration
	}{
		{"$.every", c.Every, minSnapshotInterval}, {"$.retention.all", all, 0}, {"$.retention.hourly", hourly, 0},
		{"$.retention.daily", daily, 0},
		{"$.drill.every", c.Drill.Every, 0}, {"$.scrub.every", c.Scrub.Every, 0}, {"$.scrub.copyEvery", c.Scrub.CopyEvery, time.Second},
	} {
		if least.value < least.least {
			return least.place, fmt.Errorf("%s is too short, the least is %s", least.value, least.least)
		}
	}
	switch {
	case c.Workers < 1 || c.Workers > 64:
		return "$.workers", fmt.Errorf("%d is not a number of sessions from 1 to 64", c.Workers)
	case c.Restore.Workers < 1 || c.Restore.Workers > 64:
		return "$.restore.workers", fmt.Errorf("%d is not a number of sessions from 1 to 64", c.Restore.Workers)
	case c.Scrub.AllBytes < 1:
		return "$.scrub.allBytes", fmt.Errorf("%d is too little, the least is 1", c.Scrub.AllBytes)
	case c.BytesPerSecond < 0:
		return "$.bytesPerSecond", fmt.Errorf("%d is negative; 0 means unlimited", c.BytesPerSecond)
	case c.Ship.Bytes < 1<<16 || c.Ship.Bytes > 256<<20:
		return "$.ship.bytes", fmt.Errorf("a segment cannot have %d bytes: give 65536 to 268435456", c.Ship.Bytes)
	case c.Ship.Every == 0:
		return "$.ship.every", errors.New("0 is not possible: give a time such as 5s, or a negative one to ship nothing")
	case c.Drill.Every > 0 && c.Drill.Dir == "" && !c.Drill.Optional:
		return "$.drill.dir", errors.New("missing: a directory with room for the whole database")
	}
	return "", nil
}

// checkBase validates the settings for physical backups. place is the YAML path of the first invalid value.
func (c *Dump) checkBase() (place string, err error) {
	all, hourly, daily := c.Retention.orDefaults()
	kept := max(all, hourly, daily)
	switch every := c.Base.Every; {
	case c.Base.Keep != nil && *c.Base.Keep < 0:
		return "$.base.keep", fmt.Errorf("%d is negative; 0 leaves it to the retention", *c.Base.Keep)
	case c.Base.FromBytes < 0:
		return "$.base.fromBytes", fmt.Errorf("%d is negative; 0 means at any size", c.Base.FromBytes)
	case c.Base.Soonest < 0:
		return "$.base.soonest", fmt.Errorf("%s is negative; 0 takes no base early", c.Base.Soonest)
	case every == 0 || c.Base.Optional:
		return "", nil
	case every < minSnapshotInterval:
		return "$.base.every", fmt.Errorf("%s is too short, the least is %s", every, minSnapshotInterval)
	case kept > 0 && every > kept && c.Base.FromBytes == 0:
		return "$.base.every", fmt.Errorf("%s is longer than retention keeps any backup (%s)", every, kept)
	case c.Base.Dir == "":
		return "$.base.dir", errors.New("missing: a directory with room for all of the server's files")
	}
	return "", nil
}
