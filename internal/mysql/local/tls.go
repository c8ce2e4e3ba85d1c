package local

import "context"

// ReloadTLS lets new connections use the present certificate files. If those do not work, it fails and the former ones stay in use.
func (s Server) ReloadTLS(ctx context.Context) error { return s.exec(ctx, "ALTER INSTANCE RELOAD TLS") }
