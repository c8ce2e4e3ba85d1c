package serve

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/test/objecttest"
)

func TestWatcherStartsWhileASecondaryStoreIsDown(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	synctest.Test(t, func(t *testing.T) {
		down := memnet.Listen(t)
		require.NoError(t, down.Close())
		cfg := config.Config{ID: "w1", Store: "file://" + t.TempDir(), Stores: []config.Store{
			{Name: "away", URL: "s3://bucket?region=us-east-1&pathStyle=true&endpoint=http://" + down.Addr().String()},
			{Name: "dir", URL: "file://" + t.TempDir()}}}
		all, err := openConfigStores(t.Context(), cfg)
		require.NoError(t, err)
		require.ErrorContains(t, all.selfTestErrors(), "store away: ")
		assert.Len(t, all.mirrors(nil), 2)

		all[1].selfTestErr = selftest.ErrUnsafe
		assert.ErrorIs(t, all.mirrors(nil)[0].Refused, selftest.ErrUnsafe, "it is not written to")
		assert.NoError(t, all.mirrors(nil)[1].Refused)
	})
}

func TestWatcherFallsBackToTheNextReachableStore(t *testing.T) {
	first, second := objecttest.NewMemory(), objecttest.NewMemory()
	all := configStores{{name: "store", store: first}, {name: "dir", store: second}}
	write := func() error {
		return all.withFirstReachable(func(store object.Store, _ string) error {
			_, err := store.Put(t.Context(), "key", []byte("saved"), object.Always)
			return err
		})
	}
	first.Inject(func(context.Context, objecttest.Call) objecttest.Fault {
		return objecttest.Fault{Err: object.ErrUnavailable}
	})
	require.NoError(t, write())
	assert.Equal(t, 1, second.Writes())
	refused := errors.New("403 AccessDenied")
	first.Inject(func(context.Context, objecttest.Call) objecttest.Fault { return objecttest.Fault{Err: refused} })
	require.ErrorIs(t, write(), refused, "a person has to see to that")
	first.Inject(nil)
	require.NoError(t, write())
	assert.Equal(t, 1, first.Writes())
	assert.Equal(t, 1, second.Writes())
}
