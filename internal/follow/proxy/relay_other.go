//go:build !linux

package proxy

// relays give each session a pump, where there is no epoll.
type relays struct{}

func newRelays() (*relays, error) { return &relays{}, nil }

func (*relays) carrierFor(s *session) carrier { return newPump(s, asItIs) }

func (*relays) close() {}
