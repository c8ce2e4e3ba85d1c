package publish_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestNewInstallationCanPublishAfterStoreTakeOver(t *testing.T) {
	ctx, store := t.Context(), objecttest.NewMemory()
	lost, err := publish.GenerateKey()
	require.NoError(t, err)
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	atEpoch := func(epoch uint64) publish.Input {
		return publish.Input{Products: map[string]publish.Product{"shop": {Epoch: epoch, State: "healthy", Readers: []publish.Server{}}}}
	}
	require.NoError(t, publish.TakeOver(ctx, store, key, time.Now()), "an empty store")
	old, err := publish.NewPublisher(store, lost, publish.Options{}).Publish(ctx, atEpoch(7))
	require.NoError(t, err)
	_, err = publish.NewPublisher(store, key, publish.Options{}).Publish(ctx, atEpoch(1))
	require.ErrorIs(t, err, publish.ErrUnverified)

	for range 2 {
		require.NoError(t, publish.TakeOver(ctx, store, key, time.Now()))
	}
	next, err := publish.NewPublisher(store, key, publish.Options{}).Publish(ctx, atEpoch(1))
	require.NoError(t, err)
	assert.Equal(t, old.Version+2, next.Version)
	kept, err := publish.ReadVersion(ctx, store, publish.Trust{lost.Public()}, old.Version)
	require.NoError(t, err)
	assert.Equal(t, old.Bytes, kept.Bytes)
}
