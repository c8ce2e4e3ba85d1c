// Package freeport finds ports for what must know its port before it listens.
package freeport

import (
	"errors"
	"net"
	"strconv"
)

// Reserve returns a port of the host that has no listener. It leaves a connection of that port in TIME_WAIT, so that for a minute Linux
// gives the port to nobody who asks for any. A listener that names it needs SO_REUSEADDR, which Go and all usual servers set.
func Reserve(host string) (int, error) {
	listener, err := net.Listen("tcp4", net.JoinHostPort(host, "0"))
	if err != nil {
		return 0, err
	}
	defer listener.Close()
	client, err := net.Dial("tcp4", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	server, err := listener.Accept()
	if err != nil {
		return 0, errors.Join(err, client.Close())
	}
	return listener.Addr().(*net.TCPAddr).Port, errors.Join(server.Close(), client.Close()) // the end that closes first waits
}

// Addresses reserves n ports of 127.0.0.1.
func Addresses(n int) (all []string, err error) {
	for range n {
		port, err := Reserve("127.0.0.1")
		if err != nil {
			return nil, err
		}
		all = append(all, net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	}
	return all, nil
}

// Test is a testing.TB. The demo uses this package, so it must not import testing.
type Test interface{ Fatal(...any) }

// Address reserves one port of 127.0.0.1 for a test.
func Address(t Test) string {
	all, err := Addresses(1)
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}
