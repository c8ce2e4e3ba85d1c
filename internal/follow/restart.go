package follow

import (
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/host/systemd"
)

// proxySet is all MySQL proxies of this process. With systemd's file descriptor store, their ports and sessions survive a restart.
type proxySet struct {
	all    []*proxy.Proxy
	store  *systemd.FileStore // nil without systemd
	logger hclog.Logger
}

// newProxySet creates the configured proxies. They take over the previous process's connections; connections that no proxy adopts are
// closed.
func newProxySet(cfg Config, logger hclog.Logger) *proxySet {
	ps := &proxySet{store: cfg.FileStore, logger: logger}
	left := proxy.NewHandover()
	if ps.store != nil {
		var err error
		left, err = proxy.DecodeHandover(ps.store.State, ps.store.Files)
		ps.warn("connections of the process before are lost", ps.store.Lost)
		ps.warn("connections of the process before are lost", err)
	}
	defer left.Close()
	for _, c := range cfg.Proxies {
		p := proxy.New(c, logger)
		ps.warn("connections of the process before are lost", p.TakeOver(left))
		ps.all = append(ps.all, p)
	}
	return ps
}

// finish drains the sessions that cannot be handed over to the next process. New configs are still applied meanwhile.
func (ps *proxySet) finish() {
	var all sync.WaitGroup
	for _, p := range ps.all {
		all.Go(func() { ps.warn("not idle before the stop: clients may see errors", p.Finish(ps.store != nil)) })
	}
	all.Wait()
}

// stop hands the ports and sessions over to the next process, or closes them.
func (ps *proxySet) stop() {
	if ps.store == nil || len(ps.all) == 0 {
		for _, p := range ps.all {
			p.Close()
		}
		return
	}
	h := proxy.NewHandover()
	defer h.Close()
	for _, p := range ps.all {
		p.HandOver(h)
	}
	state, files, err := h.Encode()
	if err == nil {
		err = ps.store.Keep(state, files)
	}
	ps.warn("connections are closed, and not handed over", err)
}

// warn logs text as a warning if err is not nil.
func (ps *proxySet) warn(text string, err error) {
	if err != nil {
		ps.logger.Warn(text, "error", err)
	}
}
