//go:build !linux

package soak

import (
	"context"
	"errors"
)

var hostOperations table

type hostsGround struct{}

// HostsUnavailable says why this machine cannot run Hosts, or is nil.
func HostsUnavailable(context.Context) error { return errors.New("hosts under systemd need Linux") }

func (d *deployment) startHosts(ctx context.Context, _ shape) error { return HostsUnavailable(ctx) }

func (*hostsGround) countGoroutines(context.Context) string { return "" }
