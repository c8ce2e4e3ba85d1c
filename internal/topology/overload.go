package topology

import "fmt"

// Overload says that a write probe waits for its turn behind other statements, while neither a commit nor the disk hangs.
type Overload struct {
	// For is how long the write probe has waited without any commit ending.
	For Duration `json:"for"`
	// Statements describes what runs at the server, without values.
	Statements string `json:"statements"`
}

// Workload is what a master is doing while a write probe waits there.
type Workload struct {
	// Committing is true if some session is in its commit.
	Committing bool
	// Statements describes the running statements of clients, without values. It is empty if there is none.
	Statements string
	// Disk has InnoDB's page reads, page writes, syncs, redo writes and redo syncs.
	Disk [5]DiskWork
}

// DiskWork is one kind of I/O: whether some is pending, and a counter that grows as it gets done.
type DiskWork struct {
	Pending bool
	Done    int64
}

// Queued reports whether only other statements hold the write probe up. before is the previous reading, or the zero value.
func (w Workload) Queued(before Workload) bool {
	for i, work := range w.Disk {
		if work.Pending && work == before.Disk[i] { // the statements themselves wait for a disk that stands still
			return false
		}
	}
	return !w.Committing && w.Statements != ""
}

// overload returns the longest wait of a write probe behind other statements. One watcher that has seen the cause is enough: the others
// may not get an answer from such a master.
func (p *Assessment) overload() (longest Overload) {
	for _, v := range p.fresh {
		if s := v.Sightings[p.master.Name]; !s.Contact.Missed() && s.Overload.For > longest.For {
			longest = s.Overload
		}
	}
	return longest
}

// Overloaded names the statements behind which writes wait at the master, or returns "". Their clients would follow a failover, so it
// cannot help.
func (p *Assessment) Overloaded() string {
	if o := p.overload(); o.For >= maxWriteProbeTime {
		return fmt.Sprintf("%s is overloaded, and writes wait behind %s", p.master.Name, o.Statements)
	}
	return ""
}
