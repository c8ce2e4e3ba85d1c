package api

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEventStreamSkipsFrozenWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, err := NewClient([]string{"frozen:1", "freezes:1"}, nil)
		require.NoError(t, err)
		client.reads.Transport.(*http.Transport).DialContext = func(_ context.Context, _, addr string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go func() {
				_, _ = theirs.Read(make([]byte, 4096))
				if addr == "freezes:1" {
					_, _ = io.WriteString(theirs, "HTTP/1.1 200 OK\r\n\r\ndata: {\"position\": 7}\n\n")
				}
				_, _ = io.Copy(io.Discard, theirs)
			}()
			return ours, nil
		}
		var heard []uint64
		err = client.Events(t.Context(), 0, func(e Event) error { heard = append(heard, e.Position); return nil })
		assert.ErrorIs(t, err, ErrUnreachable)
		assert.Equal(t, []uint64{7}, heard)
	})
}
