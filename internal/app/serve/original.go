package serve

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// askSelfEvery and askSelfTimeout together stay below WatchdogSec of the unit.
const (
	askSelfEvery   = 5 * time.Second
	askSelfTimeout = 12 * time.Second
)

// awaitOriginal keeps a copy of an enrolled watcher out of Raft, where it would vote and stand for election under the original's ID. It
// returns once the leader does not refuse this machine, and calls fail if the leader does so later. Without a leader the watcher starts.
func (p *Service) awaitOriginal(ctx context.Context, fail func(error)) {
	host, _, _ := net.SplitHostPort(p.cfg.Raft.Advertise)
	if !p.cfg.Enroll.Given() || hasAddress(ctx, host) {
		return
	}
	var endpoints []string
	if current := filepath.Join(filepath.Dir(p.cfg.TLS.CA), "watchers"); filepath.IsAbs(current) {
		if _, err := os.Stat(current); err == nil {
			endpoints = append(endpoints, current)
		}
	}
	for _, w := range p.cfg.Watchers {
		if w.API != "" {
			endpoints = append(endpoints, w.API)
		}
	}
	client, err := api.NewClient(endpoints, p.clientTLS)
	if err != nil {
		return // there is nobody to ask
	}
	client.RetryFor = 0
	ask := func() error {
		ctx, cancel := context.WithTimeout(ctx, askSelfTimeout)
		defer cancel()
		return client.CheckSelf(ctx)
	}
	if err := ask(); api.StrangerOf(err) != "" {
		p.log.Error("this machine does not act as the watcher", "id", p.cfg.ID, "error", err)
		for err != nil && ctx.Err() == nil { // the loss of the leader does not make it the original
			_, _ = daemon.SdNotify(false, daemon.SdNotifyReady+"\n"+daemon.SdNotifyWatchdog) // MySQL's start waits for this unit
			retry.Sleep(ctx, askSelfEvery)
			err = ask()
		}
	}
	go func() {
		for retry.Sleep(ctx, askSelfEvery) {
			if err := ask(); api.StrangerOf(err) != "" {
				fail(err)
			}
		}
	}()
}

// hasAddress reports whether an interface of this machine has the address, which may be a DNS name.
func hasAddress(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	addresses, _ := resolve(ctx, host) // without an answer the leader is asked
	own := api.ThisMachine()
	return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return own.Has(a.Unmap()) })
}

// resolve returns the addresses of a host. A name that leads to loopback, as a host's own does on Debian, does so on its copy too.
func resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if literal, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{literal}, nil
	}
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	return slices.DeleteFunc(all, netip.Addr.IsLoopback), err
}
