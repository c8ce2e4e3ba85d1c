// Package freeport finds ports for what must know its port before it listens.
package freeport

import (
	"errors"
	"net"
	"strconv"
	"syscall"
)

// Reserve returns a port of the host that has no listener. It leaves a connection from that port in TIME_WAIT, so that for a minute Linux
// gives the port to nobody who asks for any. A listener that names it needs SO_REUSEADDR, which Go and all usual servers set.
//
// The port is the client's, and never listens: a process that is started meanwhile keeps a closed listener open until its exec.
func Reserve(host string) (int, error) {
	listener, err := net.Listen("tcp4", net.JoinHostPort(host, "0"))
	if err != nil {
		return 0, err
	}
	defer listener.Close()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: listener.Addr().(*net.TCPAddr).IP}, Control: allowReuse}
	client, err := dialer.Dial("tcp4", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	defer client.Close()
	server, err := listener.Accept()
	if err != nil {
		return 0, err
	}
	defer server.Close()
	return client.LocalAddr().(*net.TCPAddr).Port, client.(*net.TCPConn).CloseWrite() // the end that closes first waits
}

func allowReuse(_, _ string, socket syscall.RawConn) error {
	var refused error
	err := socket.Control(func(fd uintptr) {
		refused = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	})
	return errors.Join(err, refused)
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
