package cluster

import (
	"cmp"
	"crypto/rand"
	"os"
	"time"

	"github.com/failoverd/failoverd/internal/host/capacity"
)

// diskProbeBytes is the size of the disk probe's write: about what the database needs for one small entry.
const diskProbeBytes = 32 << 10

// Space returns the space of the data directory's file system at the last disk probe. It is zero while it is unknown.
func (n *Node) Space() capacity.Space {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.space
}

// probeDisk periodically writes and syncs a file. An idle node would otherwise find a full or hanging disk only when it most needs to
// write.
func (n *Node) probeDisk() {
	if n.store.inMemory {
		return
	}
	tick := time.NewTicker(n.timing.DiskProbe)
	defer tick.Stop()
	for {
		space, err := n.writeDiskProbe()
		n.mu.Lock()
		before := n.diskErr
		n.space, n.diskErr = space, err
		n.mu.Unlock()
		switch {
		case err != nil && before == nil:
			n.log.Error("disk probe failed", "dir", n.cfg.Dir, "error", err)
		case err == nil && before != nil:
			n.log.Info("disk probe works again", "dir", n.cfg.Dir)
		}
		if err != nil && n.isRaftLeader() {
			n.handOver()
		}
		select {
		case <-n.done:
			return
		case <-tick.C:
		}
	}
}

// writeDiskProbe writes, syncs and truncates the probe file, and returns the disk's space. Without truncation, rewrites would succeed on a
// full disk.
func (n *Node) writeDiskProbe() (capacity.Space, error) {
	defer n.stalls.Start("syncing the disk probe")()
	space, _ := capacity.SpaceOf(n.cfg.Dir) // what is wrong with the directory, the write says
	f, err := os.OpenFile(inDir(n.cfg.Dir, probeName), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return space, err
	}
	content := make([]byte, diskProbeBytes)
	rand.Read(content) // a file system may compress zeros to nothing
	if _, err = f.Write(content); err == nil {
		err = f.Sync()
	}
	return space, cmp.Or(err, f.Truncate(0), f.Close())
}
