package dump

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/s3"
)

func TestBackupPolicyIsInheritedFromS3Buckets(t *testing.T) {
	service, err := s3.NewFake(t.Context())
	require.NoError(t, err)
	defer service.Close()
	t.Setenv("POLICY_ACCESS_KEY", service.AccessKey)
	t.Setenv("POLICY_SECRET_KEY", service.SecretKey)
	bucket := func(name, more string) string {
		return fmt.Sprintf(`{name: %s, url: "s3://%s/%[1]s?region=%[3]s&endpoint=%s&pathStyle=true", %s
    s3: {accessKey: {env: POLICY_ACCESS_KEY}, secretKey: {env: POLICY_SECRET_KEY}}}`,
			name, service.Bucket, service.Region, service.Endpoint, more)
	}
	start := func(stores, lines string) *Setup {
		path := filepath.Join(t.TempDir(), "dump.yaml")
		require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, "product: shop\nserver: {name: d, addr: \"127.0.0.1:1\"}\n"+
			"mysql: {user: d, password: {env: POLICY_SECRET_KEY}}\nstores: [%s]\n%s", stores, lines), 0o600))
		cfg, err := config.LoadDump(path)
		require.NoError(t, err)
		s, err := Prepare(t.Context(), cfg, io.Discard)
		require.NoError(t, err)
		s.refreshPolicy(t.Context())
		return s
	}
	directory := fmt.Sprintf(`{name: here, url: "file://%s"}`, t.TempDir())
	first := start(bucket("a", "objectLock: {mode: compliance, days: 9},")+", "+bucket("b", "")+", "+directory,
		"retention: {daily: 9000h}\nencryption: {plain: true}")
	stored, err := service.Read("b/" + snapshot.PolicyKey("shop"))
	require.NoError(t, err)
	for _, secret := range []string{service.AccessKey, service.SecretKey, "POLICY_"} {
		assert.NotContains(t, string(stored), secret)
	}

	next := start(bucket("a", ""), "")
	assert.True(t, first.policy.Policy.Equal(next.policy.Policy), "%s", next.policy.Policy)
	assert.False(t, next.policyIncomplete, "the keys of one bucket open the other")
	assert.Equal(t, config.ObjectLock{Mode: "compliance", Days: 9}, next.policies.storeConfig(next.policy.Policy.Stores[0]).ObjectLock)

	product := topology.DefaultPolicy()
	product.Rebuild = topology.RebuildNever
	_, err = next.openPolicyStores(t.Context())
	require.NoError(t, err)
	settings := map[string]string{"max_connections": "2000"}
	next.failoverPolicy.received.Store(&inventoryEntry{product, settings})
	next.storeProductPolicy(t.Context())
	for _, store := range next.stores {
		read, err := snapshot.ReadProductPolicy(t.Context(), store.Store, "shop")
		require.NoError(t, err)
		assert.Equal(t, product, read, store.Name)
		kept, err := snapshot.ReadProductSettings(t.Context(), store.Store, "shop")
		require.NoError(t, err)
		assert.Equal(t, settings, kept, store.Name)
	}

	service.Fail(http.StatusForbidden, -1)
	away := start(bucket("a", "")+", "+directory, "")
	require.NoError(t, away.policy.Halt, "the directory has the policy")
	assert.Equal(t, first.policy.Policy.Keeps(), away.policy.Policy.Keeps())
	assert.Error(t, start(bucket("a", ""), "").policy.Halt)
}
