package proxy_test

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/proxy"
)

func TestProxyFlagIsParsedIntoProductAndAddress(t *testing.T) {
	for text, want := range map[string]proxy.Config{
		"shop=127.0.0.1:3306": {Product: "shop", Writer: "127.0.0.1:3306"},
		"shop=/run/a.sock":    {Product: "shop", Writer: "/run/a.sock"},
		"/run/a=b.sock":       {Writer: "/run/a=b.sock"},
	} {
		got, err := proxy.Parse(text)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
	for text, why := range map[string]string{
		"shop=a.sock": "nor [PRODUCT=]/PATH", "=/a.sock": "is not", "/" + strings.Repeat("x", 103): "103 bytes",
	} {
		_, err := proxy.Parse(text)
		assert.ErrorContains(t, err, why)
	}
}

func TestProxyDoesNotReplaceSocketOfAnotherProgram(t *testing.T) {
	first, cfg := newProxyAt(t, socketPath, time.Minute)
	second := proxy.New(proxy.Config{Writer: cfg.Writer}, hclog.NewNullLogger())
	defer second.Close()
	require.ErrorContains(t, second.Listen(t.Context()), "socket "+cfg.Writer+": another process listens there")

	require.NoError(t, os.Remove(cfg.Writer)) // as mysqld does when it starts
	require.NoError(t, second.Listen(t.Context()))
	first.Close()
	assert.NoFileExists(t, cfg.Readers)
	follow(t, second, document(1, newBackend(t, "db1").start()))
	assert.Equal(t, "db1", connect(t, cfg.Writer).greeted())
}

func TestUnixSocketClientPasswordIsNeverForwardedInClear(t *testing.T) {
	db1 := newBackend(t, "db1")
	db1.greeting = packet("\x0awithout TLS")
	db1.answer = func(c net.Conn) {
		_, _, _ = readPacket(c)
		_, _ = c.Write(numbered(2, "\x01\x04"))
	}
	p, cfg := newProxyAt(t, socketPath, time.Minute)
	follow(t, p, document(1, db1.start()))
	c := connect(t, cfg.Writer)
	c.greeted()
	_, err := c.Write(numbered(1, inClear))
	require.NoError(t, err)
	number, answer, err := readPacket(c)
	require.NoError(t, err)
	assert.EqualValues(t, 2, number)
	require.Contains(t, answer, "turn TLS on at the server, or connect to the proxy by TCP")
	_, _, err = readPacket(c)
	assert.ErrorIs(t, err, io.EOF)
}
