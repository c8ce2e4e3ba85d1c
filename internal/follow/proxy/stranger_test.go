package proxy

import (
	"encoding/binary"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/test/dnstest"
)

func TestOnlyTheSameMysqldGetsClientsAtAnAddressThatDNSDoesNotConfirm(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer socket.Close()
	addr, known := dnstest.Name(socket.Addr().String())
	d := &listener{p: &Proxy{}}
	greets := func(version string, connection uint32) error {
		go greetOnce(socket, version, connection)
		server, _, err := d.dialServer(t.Context(), addr, false)
		if err == nil {
			server.Close()
		}
		return err
	}
	require.NoError(t, greets("8.4.2", 9000))
	assert.NoError(t, greets("8.4.3", 500), "it was upgraded, and DNS works")

	known(false)
	require.Eventually(t, func() bool { return dial.Confirm(t.Context(), addr, socket.Addr()) != nil }, time.Minute, 50*time.Millisecond)

	assert.NoError(t, greets("8.4.3", 501))
	assert.ErrorContains(t, greets("8.4.3", 8), "another mysqld")
	assert.ErrorContains(t, greets("8.0.40", 9999), "another mysqld")
}

// greetOnce sends the next client the start of a greeting.
func greetOnce(socket net.Listener, version string, connection uint32) {
	if client, err := socket.Accept(); err == nil {
		_, _ = client.Write(binary.LittleEndian.AppendUint32([]byte("\x4a\x00\x00\x00\x0a"+version+"\x00"), connection))
		client.Close()
	}
}
