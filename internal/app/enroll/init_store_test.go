package enroll

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv/s3"
)

func TestPlanOfInitWarnsOfABucketThatCannotBeRead(t *testing.T) {
	store, err := s3.NewFake(t.Context())
	require.NoError(t, err)
	defer store.Close()
	h := host{Name: "db1", StoreKeys: api.StoreKeys{Access: store.AccessKey, Secret: store.SecretKey}}
	for bucket, want := range map[string]string{store.Bucket: "", "mistyped": "warn store"} {
		var p Plan
		url := "s3://" + bucket + "/x?pathStyle=true&region=" + store.Region + "&endpoint=" + store.Endpoint
		require.NoError(t, h.planStoreTakeover(t.Context(), &p, url))
		assert.Equal(t, want, said(p.Findings), bucket)
	}
	keys, err := store.Keys()
	require.NoError(t, err)
	assert.Empty(t, keys)
}
