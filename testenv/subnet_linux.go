package testenv

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
)

// Subnet is a network of hosts, each in a namespace of its own and without a default route. It is for programs that need no Chain.
type Subnet struct {
	spaces *namespaces
	names  []string
}

// NewSubnet gives the hosts the addresses from .1 on, in their order. It needs root.
func NewSubnet(ctx context.Context, hosts ...string) (*Subnet, error) {
	n, err := newNamespaces(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range hosts {
		if _, err := n.host(ctx, name); err != nil {
			n.close()
			return nil, err
		}
	}
	return &Subnet{spaces: n, names: hosts}, nil
}

// ID starts the name of each of its namespaces.
func (s *Subnet) ID() string { return s.spaces.id }

// Machine is the address at which the hosts reach this machine.
func (s *Subnet) Machine() string { return s.spaces.gateway() }

// Address is the IP address of a host.
func (s *Subnet) Address(host string) string { return s.spaces.subnet + s.number(host) }

func (s *Subnet) number(host string) string { return strconv.Itoa(slices.Index(s.names, host) + 1) }

// StartProgram runs a program in a host's namespace; its output is appended to the file log.
func (s *Subnet) StartProgram(host, log, path string, args ...string) (*Program, error) {
	p := &Program{Name: host, Log: log, spec: processSpec{path: path, args: args, log: log,
		enter: func() error { return s.spaces.enter(host) }}}
	return p, p.Start()
}

// Dial connects to a TCP address as a program on the host would.
func (s *Subnet) Dial(ctx context.Context, host, addr string) (net.Conn, error) {
	return s.spaces.dial(ctx, host, "tcp", addr)
}

// Cut drops all packets between two hosts until Heal.
func (s *Subnet) Cut(a, b string) error { return errors.Join(s.spaces.drop(a, b), s.spaces.drop(b, a)) }

// Heal ends every cut.
func (s *Subnet) Heal() error { return s.spaces.healAll() }

// Unplug takes a host's cable out of the bridge.
func (s *Subnet) Unplug(ctx context.Context, host string) error {
	return s.spaces.ip(ctx, host, "-n ID-hub link set v"+s.number(host)+" nomaster")
}

// Plug puts a host's cable back.
func (s *Subnet) Plug(ctx context.Context, host string) error {
	return s.spaces.ip(ctx, host, "-n ID-hub link set v"+s.number(host)+" master bridge0")
}

// Close removes the namespaces.
func (s *Subnet) Close() { s.spaces.close() }
