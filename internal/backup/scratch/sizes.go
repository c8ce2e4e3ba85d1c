package scratch

import (
	"fmt"
	"runtime"

	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// hostResources is the memory, disk and CPUs that a server can use, within the cgroup's limits. Memory and disk are bytes, 0 when not
// known.
type hostResources struct {
	memory, disk int64
	processors   int
}

// innodbSizes holds InnoDB's buffer, redo log and thread settings during a restore. All but threads are bytes.
type innodbSizes struct {
	pool, redo, sortBuffer int64
	threads                int
}

const (
	// poolStep is the unit in which InnoDB allocates its buffer pool.
	poolStep = 128 << 20
	// baseMemoryBytes is the memory that mysqld and this program take without a buffer pool.
	baseMemoryBytes = 768 << 20
	// defaultWorkBytes is the assumed write volume of a restore if Options.Work is 0.
	defaultWorkBytes = 256 << 20
)

// sizesFor chooses InnoDB's sizes for a restore that writes about work bytes. Larger sizes would only slow the server's start.
func sizesFor(m hostResources, work int64) innodbSizes {
	if work <= 0 {
		work = defaultWorkBytes
	}
	spare := int64(1 << 30)
	if m.memory > 0 {
		spare = max(m.memory-baseMemoryBytes, 0)
	}
	s := innodbSizes{threads: min(max(m.processors, 2), 32)}
	s.pool = max(min(spare/2, 2*work+poolStep-1)/poolStep, 1) * poolStep // indexes and half-filled pages double the rows
	s.redo = min(2*work, 2*s.pool, 16<<30)
	if m.disk > 0 {
		s.redo = min(s.redo, m.disk/10)
	}
	s.redo = max(s.redo>>20, 64) << 20
	// Each session that builds an index takes a sort buffer.
	s.sortBuffer = min(max(spare/8/int64(restore.Workers(m.processors)), 1<<20), 256<<20)
	return s
}

// mysqldArgs returns the command-line options of mysqld for the restore.
func (o Options) mysqldArgs() []string {
	disk, _ := capacity.FreeDisk(o.Dir) // the redo log is then sized without it
	s := sizesFor(hostResources{memory: capacity.AvailableMemory(), disk: disk, processors: runtime.GOMAXPROCS(0)}, o.Work)
	if o.Memory > 0 {
		s.pool = o.Memory
	}
	sized := append(bulkLoadOptions(s.pool), fmt.Sprintf("--loose-innodb-redo-log-capacity=%d", s.redo),
		fmt.Sprintf("--loose-innodb-ddl-buffer-size=%d", s.sortBuffer), fmt.Sprintf("--loose-innodb-ddl-threads=%d", s.threads),
		fmt.Sprintf("--innodb-parallel-read-threads=%d", s.threads), fmt.Sprintf("--innodb-write-io-threads=%d", max(s.threads/2, 4)))
	return append(sized, o.more...)
}
