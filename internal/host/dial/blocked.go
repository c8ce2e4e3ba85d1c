package dial

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// IsBlocked reports whether connections to addr are dropped or rejected on their way, as by a firewall. Nothing need listen there yet.
func IsBlocked(ctx context.Context, addr string) bool {
	c, err := (&net.Dialer{Timeout: 2500 * time.Millisecond}).DialContext(ctx, "tcp", addr) // long enough for a second SYN
	if err == nil {
		_ = c.Close()
	}
	_, unresolved := errors.AsType[*net.DNSError](err)
	return !unresolved && ctx.Err() == nil && (os.IsTimeout(err) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.EACCES))
}
