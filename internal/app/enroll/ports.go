package enroll

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/dial"
)

// firewallFinding says that connections from one host to addr do not arrive. It does not refuse a server that is at work already.
func (h *host) firewallFinding(grant api.Grant, from, addr string) api.Finding {
	to, port, _ := net.SplitHostPort(addr)
	f := finding(!grant.Known, "firewall", from+" cannot reach "+addr, "a firewall or a security group is in the way",
		"open TCP port "+port+" at "+to+" for the other hosts, with ufw or firewall-cmd")
	f.Server = h.Name
	return f
}

// lookAtOwnPort adds a finding if the leader could not reach this host at the port.
func (h *host) lookAtOwnPort(p *Plan, grant api.Grant, port string) {
	if slices.Contains(grant.Blocked, port) {
		p.Findings = append(p.Findings, h.firewallFinding(grant, "the leading watcher", net.JoinHostPort(h.Address, port)))
	}
}

// lookAtMySQLPorts adds what keeps this server and its master apart.
func (d *database) lookAtMySQLPorts(ctx context.Context, p *Plan) {
	d.lookAtOwnPort(p, d.grant, d.facts.Variables["port"])
	for _, s := range d.grant.Servers {
		if s.Master && s.Addr != "" && dial.IsBlocked(ctx, s.Addr) {
			p.Findings = append(p.Findings, d.firewallFinding(d.grant, d.Name, s.Addr))
		}
	}
}

// lookAtWatcherPorts adds what keeps a new watcher from listening, or from the other watchers.
func (h *host) lookAtWatcherPorts(ctx context.Context, p *Plan, grant api.Grant) {
	if watcherUnit.isActive(ctx) || exists(etcPath("watcher.yaml")) { // it may have other ports
		return
	}
	for _, port := range []string{api.WatcherPort, api.RaftPort} {
		h.lookAtOwnPort(p, grant, port)
		if listener, err := net.Listen("tcp", ":"+port); err == nil {
			_ = listener.Close()
		} else {
			f := finding(true, "port", err.Error(), "the watcher listens there", "stop the program that \"ss -ltnp sport = "+port+"\" shows")
			f.Server = h.Name
			p.Findings = append(p.Findings, f)
		}
	}
	for _, w := range grant.Watchers { // one that is down has both ports silent
		if w.ID != h.Name && w.API != "" && dial.IsBlocked(ctx, w.Raft) && !dial.IsBlocked(ctx, strings.TrimPrefix(w.API, "https://")) {
			p.Findings = append(p.Findings, h.firewallFinding(grant, h.Name, w.Raft))
		}
	}
}
