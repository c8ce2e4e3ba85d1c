package hosts_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestWatchersKeepAnIdentityAndGiveItOnlyToThoseOfItsProduct(t *testing.T) {
	b, protocol := apitest.New(), 2
	b.AddShop("shop")
	b.AddShop("blog")
	service := control.New(b, control.Config{Clock: requests.WallClock(b.Now), Cluster: b, Doctor: b,
		Hosts: hosts.Config{Protocol: func() int { return protocol }}})
	share := func(role string, bound []string, product string, keys ...string) ([]string, error) {
		by := requests.Caller{Identity: pki.Identity{Role: role, Name: "db4", Products: bound}}
		reply, err := service.Hosts.ShareIdentities(t.Context(), by, product, wire.Identities{Keys: keys})
		return reply.Keys, err
	}
	made, err := snapshot.GenerateKey()
	require.NoError(t, err)
	key := made.String()

	_, err = share(pki.RoleDump, nil, "shop", key)
	require.ErrorContains(t, err, "earlier release", "that watcher would skip the entry")
	protocol = api.Protocol
	_, err = share(pki.RoleDump, nil, "shop", key[:60])
	require.EqualError(t, err, "keys[0]: the age identity in line 1 is cut off or mistyped")
	for range 2 {
		got, err := share(pki.RoleDump, nil, "shop", key)
		require.NoError(t, err)
		assert.Empty(t, got, "this certificate may be of any product's host")
	}
	for _, c := range []struct {
		role, product string
		bound, want   []string
	}{
		{pki.RoleDump, "shop", []string{"shop"}, []string{key}},
		{pki.RoleOperator, "shop", nil, []string{key}},
		{pki.RoleDump, "blog", []string{"blog"}, []string{}},
	} {
		got, err := share(c.role, c.bound, c.product)
		require.NoError(t, err)
		assert.Equal(t, c.want, got, "%v", c)
	}
	assert.Len(t, b.State().Clone().Identities["shop"], 1)
	assert.NotContains(t, fmt.Sprintf("%+v", *b.State()), key)
}
