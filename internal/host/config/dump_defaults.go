package config

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// The defaults of drills and physical bases.
const (
	DefaultDrillEvery  = 7 * 24 * time.Hour
	DefaultBaseEvery   = 24 * time.Hour
	DefaultBaseSoonest = 2 * time.Hour
	DefaultBaseFrom    = 5_000_000_000 // bytes of rows: from this size on, a physical base saves many minutes
	DefaultBaseKeep    = 2
)

// unwritten is the value of a key that the file lacks, until fillDefaults has run.
const unwritten = math.MinInt64

// DumpStateDir returns the directory in which a dump service keeps its files: the one that systemd names, or else that of the unit.
func DumpStateDir() string { return cmp.Or(os.Getenv("STATE_DIRECTORY"), "/var/lib/failoverd-dump") }

// fillDefaults sets the defaults that depend on other keys, or on the host. Drills and bases that nobody has scheduled are optional. A
// person who has scheduled them gets them at any size, and is told when one fails.
func (c *Dump) fillDefaults() {
	if c.Drill.Every == unwritten {
		c.Drill.Every, c.Drill.Optional = DefaultDrillEvery, true
	}
	if c.Base.FromBytes == unwritten {
		c.Base.FromBytes = DefaultBaseFrom
		if c.Base.Every > 0 {
			c.Base.FromBytes = 0
		}
	}
	if c.Base.Every == unwritten {
		c.Base.Every, c.Base.Optional = DefaultBaseEvery, true
	}
	state := DumpStateDir()
	if unix.Access(state, unix.W_OK) != nil { // a container may have none, and a person's command may not write there
		return
	}
	c.Drill.Dir = cmp.Or(c.Drill.Dir, filepath.Join(state, "drill"))
	c.Base.Dir = cmp.Or(c.Base.Dir, filepath.Join(state, "base"))
}
