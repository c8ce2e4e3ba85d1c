package soak

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/hosts"
)

// services are failoverd's units, with their state directories.
var services = []struct{ unit, state string }{
	{"failoverd-watcher", "/var/lib/failoverd"},
	{"failoverd-guard", "/etc/mysql/failoverd"},
	{"failoverd-dump", "/var/lib/failoverd-dump"},
	{"failoverd-follow", "/var/lib/failoverd-follow"},
}

func (g *hostsGround) allHosts() []*hosts.Host {
	all := []*hosts.Host{g.web}
	for _, m := range g.machines {
		all = append(all, m.Host)
	}
	return all
}

// usage measures each service that runs.
func (g *hostsGround) usage() (all []Usage) {
	for _, service := range services {
		for _, h := range g.allHosts() {
			if u, err := usageOf(h, service.unit, service.state); err == nil {
				all = append(all, u)
			}
		}
	}
	return all
}

func usageOf(h *hosts.Host, unit, state string) (Usage, error) {
	u := Usage{Service: unit}
	process, err := procfs.NewProc(h.Process(unit))
	if err != nil {
		return u, err
	}
	stat, err := process.Stat()
	if err != nil {
		return u, err
	}
	started, err := stat.StartTime()
	if err != nil {
		return u, err
	}
	u.Age, u.Memory = time.Since(time.Unix(int64(started), 0)), int64(stat.ResidentMemory())
	if u.OpenFiles, err = process.FileDescriptorsLen(); err != nil {
		return u, err
	}
	dir, err := h.Path(state)
	if err != nil {
		return u, err
	}
	return u, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			u.DiskFiles++
			u.Disk += info.Size()
		}
		return nil // a file may go meanwhile
	})
}

// countGoroutines compares each service at the end of a run with the same one after a restart. Only SIGQUIT makes them all list their
// goroutines, and it ends them.
func (g *hostsGround) countGoroutines(ctx context.Context) string {
	old := g.quitServices(ctx)
	_ = testenv.Pause(ctx, 30*time.Second) // the hosts' commands see the end of ctx
	return fmt.Sprintf("goroutines at the end: %s; 30 s after a restart: %s", old, g.quitServices(ctx))
}

func (g *hostsGround) quitServices(ctx context.Context) string {
	var counts []string
	for _, service := range services {
		var ofService []string
		for _, h := range g.allHosts() {
			if h.Process(service.unit) == 0 {
				continue
			}
			count, _ := h.Run(ctx, "run=$(systemctl show -P InvocationID "+service.unit+"); systemctl kill --signal QUIT --kill-whom main "+
				service.unit+"; sleep 1; journalctl --output cat _SYSTEMD_INVOCATION_ID=$run | grep -c '^goroutine [1-9]'") // 0 says that it failed
			ofService = append(ofService, strings.TrimSpace(count))
		}
		counts = append(counts, service.unit+" "+strings.Join(ofService, "/"))
	}
	return strings.Join(counts, ", ")
}
