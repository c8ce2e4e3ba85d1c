package stage

import (
	"cmp"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/s3"
)

// Options say what to set up. The zero value of everything but Binary is a chain of four with the shipped defaults, in auto mode,
// three watchers, S3 and one web server with a light load.
type Options struct {
	// Binary is the failoverd program that the watchers run.
	Binary string
	Chain  testenv.Options
	// Watchers is how many there are, 3 when zero.
	Watchers int
	// Beside puts each watcher on the host of a server, in their order. Otherwise each has a host of its own.
	Beside bool
	// Webs is how many web servers write, 1 when zero, none when negative.
	Webs int
	// Proxied gives each web server a certificate with its name, and lets it write through its follower's proxy, as an enrolled host does.
	// Otherwise it connects to the master that its config names.
	Proxied bool
	// Rate is how many writes each web server makes a second, 10 when zero. Who asks for more says why.
	Rate int
	// Observe leaves the product in observe mode.
	Observe bool
	// NoInventory leaves the journal empty, for tests that adopt the chain.
	NoInventory bool
	// Policy are lines for the inventory, such as "deadAfter: 2s". Who changes a default says why.
	Policy []string
	// Watcher are further lines for watcher.yaml.
	Watcher string
	// CloneRate limits clones to so many MiB a second; 0 for no limit.
	CloneRate int
	// AccountSuffix ends the names of the watchers' MySQL accounts. The caller creates them with testenv.AccountsSQL.
	AccountSuffix string
	// Issuer gives the watchers what an enrolled installation has, and the dump service the certificate of an enrolled host.
	Issuer bool
	// Rewind gives each server a guard, and lets it take back what nobody acknowledged before it starts, as the drop-in
	// mysqld-rewind.conf does.
	Rewind bool
	// Disks gives every server and watcher a disk that can be full or stand still.
	Disks bool
	// Copies is where the dump service's store "s3" is, instead of the stage's own S3, and the caller's to close.
	Copies *s3.Strict
	// OnlyDirStore leaves the dump service's store "s3" out. The stage's S3 takes this program's processor time.
	OnlyDirStore bool
	// Dir holds everything; a new temporary directory that Close removes when empty.
	Dir      string
	Progress func(string)
}

// Shape returns the options that [Stage.Adapt] cannot change, without Dir and Progress.
func (o Options) Shape() Options {
	o = o.withUseOf(Options{})
	o.Dir = ""
	o.Progress = nil
	return o
}

// withUseOf returns o with those options of other that a running stage can take on.
func (o Options) withUseOf(other Options) Options {
	o.Webs = cmp.Or(other.Webs, 1)
	o.Rate = cmp.Or(other.Rate, 10)
	o.Proxied = other.Proxied
	o.Observe = other.Observe
	o.Policy = other.Policy
	o.Watcher = other.Watcher
	o.CloneRate = other.CloneRate
	o.Progress = other.Progress
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	return o
}
