package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// maxDiskReportAge is how long a report of free disk space from a guard stays valid.
const maxDiskReportAge = 5 * GuardPoll

// addDiskSpace adds the free disk space that the guards report to a product's status, with a warning for each server that is low.
func (g *Guards) addDiskSpace(p *api.Product, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range p.Servers {
		server := &p.Servers[i]
		server.Disks = g.reportedDisks(server.Addr(), now)
		if low := server.Disks.Low(); len(low) > 0 {
			p.Warnings = append(p.Warnings, lowDiskWarning(server.Name, low))
		} else if other := server.Disks.OtherBytes(); other > 0 && p.Policy.PurgeLogs {
			short := slices.DeleteFunc(slices.Clone(server.Disks), func(d api.Disk) bool { return !d.Short() })
			p.Warnings = append(p.Warnings, topology.Warning{Check: api.CheckDiskSpace, Server: server.Name, Text: fmt.Sprintf(
				"%s is short of disk space: %s. No purge of binary logs helps, for data and other files take %s", server.Name,
				describeFree(short), console.Size(other))})
		}
	}
}

// RelayLogFull returns the names of the chain's servers whose guards report no disk space for the relay log.
func (g *Guards) RelayLogFull(chain topology.Chain) (names []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.byAddr) == 0 {
		return nil
	}
	for _, s := range chain.Servers {
		if slices.ContainsFunc(g.reportedDisks(s.Addr(), g.clock.Now()), func(d api.Disk) bool { return d.Holds == api.RelayLog && d.Full() }) {
			names = append(names, s.Name)
		}
	}
	return names
}

// Disks returns what the server's guard has recently reported, or nil.
func (g *Guards) Disks(s topology.Server) api.Disks {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.reportedDisks(s.Addr(), g.clock.Now())
}

// reserveTime is how long a guard takes to free its reserve.
const reserveTime = 300 * time.Millisecond

// FreeReserve asks the server's guard to give up disk space that it holds, and gives it time for that.
func (g *Guards) FreeReserve(ctx context.Context, s topology.Server) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if guard := g.byAddr[s.Addr()]; guard != nil {
		guard.freeReserve = true
		guard.setPending(guard.pending) // wakes its poll
		g.await(ctx, guard, reserveTime, func() bool { return false })
	}
}

// lowDisk describes a server's low disks for the summary. purged is what a recent purge did there, or nil.
func lowDisk(server string, low api.Disks, purged *api.PurgedLogs) summary.LowDisk {
	out := summary.LowDisk{Name: server, Free: describeFree(low), Full: slices.ContainsFunc(low, api.Disk.Full)}
	for _, d := range low {
		if in := d.FullIn(); in > 0 && (out.FullIn == 0 || in < out.FullIn) {
			out.FullIn = in
		}
		// That much may be the guard's reserve. MySQL takes a minute to notice it, or has stopped.
		out.Full = out.Full || d.FreeBytes <= capacity.ReserveOf(d.SizeBytes)
		out.Purgeable = out.Purgeable || d.Holds == api.BinaryLog
	}
	out.FewLogs = !slices.ContainsFunc(low, func(d api.Disk) bool {
		return d.Holds == api.BinaryLog && (d.LogBytes == 0 || d.LogBytes > min(d.SizeBytes/50, 100<<20))
	})
	if other := low.OtherBytes(); other > 0 {
		out.Others = console.Size(other)
	}
	if purged != nil && out.Purgeable {
		out.Purgeable, out.NeededBy, out.PurgeError = purged.Error != "", purged.NeededBy, purged.Error
	}
	return out
}

// reportedDisks returns the free disk space that the guard at addr recently reported, or nil. The caller holds g.mu.
func (g *Guards) reportedDisks(addr string, now time.Time) api.Disks {
	if guard := g.byAddr[addr]; guard != nil && now.Sub(guard.seen) <= maxDiskReportAge {
		return guard.disks
	}
	return nil
}

// lowDiskWarning returns the status warning for a server that is short of space on the disks in low.
func lowDiskWarning(server string, low api.Disks) topology.Warning {
	return topology.Warning{Check: api.CheckDiskSpace, Server: server,
		Text: fmt.Sprintf("%s is low on disk space: %s. MySQL stops writing when a disk is full", server, describeFree(low))}
}

// describeFree says how much is free on the disks, and what they hold.
func describeFree(low api.Disks) string {
	low = slices.Clone(low)
	words := map[api.FileKind]string{api.DataFiles: "data", api.BinaryLog: "binary log", api.RelayLog: "relay log"}
	var parts []string
	for len(low) > 0 { // kinds of files on one file system are named together
		first := low[0].Space
		var kinds []string
		low = slices.DeleteFunc(low, func(d api.Disk) bool {
			if d.SizeBytes == first.SizeBytes && d.LogBytes > 0 {
				kinds = append(kinds, console.Size(d.LogBytes)+" of "+words[d.Holds])
			} else if d.SizeBytes == first.SizeBytes {
				kinds = append(kinds, words[d.Holds])
			}
			return d.SizeBytes == first.SizeBytes
		})
		parts = append(parts, fmt.Sprintf("%s of %s free (%s)", console.Size(first.FreeBytes), console.Size(first.SizeBytes),
			strings.Join(kinds, ", ")))
	}
	return strings.Join(parts, "; ")
}
