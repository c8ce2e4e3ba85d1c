//go:build !linux

package proxy

import (
	"io"
	"net"
)

func direct(c net.Conn) io.ReadWriter { return c }
