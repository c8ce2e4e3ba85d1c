package proxy_test

import (
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestBufferedBytesNeverReachOldMaster(t *testing.T) {
	atPortAndSocket(t, nothingUnsentReachesTheOldMaster)
}

func nothingUnsentReachesTheOldMaster(t *testing.T, address func(*testing.T) string) {
	db1, db2 := newBackend(t, "db1"), newBackend(t, "db2").start()
	frozen, cut := make(chan struct{}), make(chan struct{})
	received, late := make(chan int64, 1), make(chan int64, 1)
	db1.answer = func(c net.Conn) {
		<-frozen
		received <- unread(t, c)
		<-cut
		n, _ := io.Copy(io.Discard, c)
		late <- n
	}
	db1.start()
	p, cfg := newProxyAt(t, address, time.Minute)
	follow(t, p, document(1, db1))
	c := connect(t, cfg.Writer)
	c.greeted()
	require.NoError(t, c.SetWriteDeadline(time.Now().Add(500*time.Millisecond)))
	_, err := io.Copy(c.Conn, io.LimitReader(rand.Reader, 1<<30))
	require.Error(t, err, "a server that does not read stops the client")
	close(frozen)
	there := <-received
	follow(t, p, document(2, db2))
	close(cut)
	assert.LessOrEqual(t, <-late, there, "the kernel forgot what the server had not received")
}

// unread is how many bytes the kernel holds for the owner of a connection.
func unread(t *testing.T, c net.Conn) int64 {
	raw, err := c.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	var n int
	require.NoError(t, raw.Control(func(fd uintptr) { n, err = unix.IoctlGetInt(int(fd), unix.TIOCINQ) }))
	require.NoError(t, err)
	return int64(n)
}
