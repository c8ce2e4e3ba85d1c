package sim

import (
	"net"

	"github.com/failoverd/failoverd/internal/api"
	controlsvc "github.com/failoverd/failoverd/internal/control"
)

var _ controlsvc.Cluster = (*backend)(nil)

// status is what "failoverd status" shows, made by the product's own service. It reports false while no watcher leads.
func (w *World) status() (api.Product, bool) {
	x := w.raft.leader
	if x == nil || x.term == nil || x.controller == nil || x.paused {
		return api.Product{}, false
	}
	return x.service.Status(x.term, api.Filter{}).Products[0], true
}

func (b *backend) ID() string { return b.x.name }

func (b *backend) IsLeader() bool { return b.x.w.raft.leader == b.x }

func (b *backend) Leader() (id, url string) {
	if x := b.x.w.raft.leader; x != nil {
		return x.name, ""
	}
	return "", ""
}

func (b *backend) Term() uint64 { return uint64(b.x.termNo) }

func (b *backend) Entries() uint64 { return uint64(b.x.applied) }

func (b *backend) Stores() []api.ConfigStore { return nil }

// Watchers takes the exchange of views for Raft's heartbeats.
func (b *backend) Watchers() (members []api.Watcher) {
	w := b.x.w
	for _, x := range w.watchers {
		host := x.name
		if x.beside != nil {
			host = x.beside.info.Host
		}
		member := api.Watcher{ID: x.name, Raft: net.JoinHostPort(host, "7481"), Voter: true, Leader: x == w.raft.leader, LastContactMs: -1}
		if h := b.x.heard[x.id]; h.ok {
			member.LastContactMs = (w.now - h.at).Milliseconds()
		}
		if x.diskHangs {
			member.CannotStore = "its disk is full"
		}
		members = append(members, member)
	}
	return members
}
