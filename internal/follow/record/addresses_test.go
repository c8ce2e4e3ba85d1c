package record

import (
	"context"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNameThatTheSystemResolvesToLoopbackIsRefused(t *testing.T) {
	_, err := Resolve(t.Context(), []string{"localhost"}, func(_ context.Context, host string) ([]netip.Addr, error) {
		return SystemLookup(t.Context(), host) // without Resolve's deadline, which a busy machine could miss
	}).Of("localhost")
	assert.ErrorContains(t, err, "only to addresses that other machines cannot reach")
}
