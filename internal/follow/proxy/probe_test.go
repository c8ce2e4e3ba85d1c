package proxy

import (
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestProbePassesOnlyWithAServersGreeting(t *testing.T) {
	for first, passes := range map[string]bool{"J\x00\x00\x00\n8.4.2": true, "J\x00\x00\x00\xffno master": false, "": false} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		go func() {
			if c, err := l.Accept(); err == nil {
				_, _ = c.Write([]byte(first))
				c.Close()
			}
		}()
		assert.Equal(t, passes, Probe(t.Context(), l.Addr().String()) == nil, "%q", first)
		l.Close()
		assert.Error(t, Probe(t.Context(), l.Addr().String()))
	}
}
