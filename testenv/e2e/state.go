package e2e

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// Store opens the object store that the watchers publish to.
func Store(t *testing.T, s *stage.Stage) object.Store {
	t.Helper()
	store, err := storeurl.Open(t.Context(), s.StoreURL(), s3.Options{AccessKeyID: s.S3.AccessKey, SecretAccessKey: s.S3.SecretKey})
	require.NoError(t, err)
	return store
}

// PublishedHead returns the verified config in the object store, or nil if it cannot be read.
func PublishedHead(t *testing.T, s *stage.Stage) *publish.Head {
	t.Helper()
	object, err := Store(t, s).Get(t.Context(), publish.HeadKey)
	if err != nil {
		return nil
	}
	head, err := s.Trust.Verify(object.Body)
	require.NoError(t, err)
	return head
}

// ServerIn returns the server that has the seat now. It fails the test if the seat is empty.
func ServerIn(t *testing.T, s *stage.Stage, seat topology.Seat) *testenv.Server {
	t.Helper()
	for _, server := range Must(s.Status(t.Context())).Servers {
		if server.Seat == seat {
			return s.Chain.Server(server.Name)
		}
	}
	require.Fail(t, "nobody has the seat", "%s", seat)
	return nil
}

// Standing returns whether the named server is in rotation, out, quarantined or in maintenance.
func Standing(p api.Product, name string) topology.Standing {
	at := slices.IndexFunc(p.Servers, func(s api.Server) bool { return s.Name == name })
	return p.Servers[at].Standing
}

// Must returns the value, and panics if there is an error.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
