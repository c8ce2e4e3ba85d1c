package s3_test

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/snapshot"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

// policyFor allows a user what the role's policy says: as the policy of a bucket, it also says who.
func policyFor(t *testing.T, user string, needs []s3.Permission, url string, locks bool) string {
	t.Helper()
	text, err := storeurl.Policy(s3.Role{Needs: needs}, url, locks, "")
	require.NoError(t, err)
	var policy struct {
		Version   string
		Statement []map[string]any
	}
	require.NoError(t, json.Unmarshal([]byte(text), &policy))
	for _, one := range policy.Statement {
		one["Principal"] = map[string][]string{"AWS": {user}}
	}
	return string(must(json.Marshal(policy)))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// Each role does its work with what the manual gives it, and the check names each one that is missing.
func TestDocumentedPermissionsSufficeForEachRole(t *testing.T) {
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	ctx := t.Context()
	service, err := s3mock.NewStrict(ctx, t.TempDir(), true, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	require.NoError(t, service.AddUser(ctx, "user", "user-secret"))
	as := func(lock s3.Lock, needs []s3.Permission) object.Store {
		t.Helper()
		require.NoError(t, service.SetPolicy(ctx, policyFor(t, "user", needs, service.URL("prod"), true)))
		store, err := storeurl.Open(ctx, service.URL("prod"), s3.Options{AccessKeyID: "user", SecretAccessKey: "user-secret", Lock: lock,
			Attempts: 1})
		require.NoError(t, err)
		return store
	}
	lock := s3.Lock{Mode: "governance", Days: 1, Of: snapshot.IsImmutable}
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	codec := ageCodec(t)
	var copied snapshot.Manifest
	for _, role := range []struct {
		name  string
		lock  s3.Lock
		works func(object.Store) error
		check func(object.Store) error // nil when there is none
	}{
		{"watcher", s3.Lock{}, func(store object.Store) error {
			_, err := publish.NewPublisher(store, key, publish.Options{}).Publish(ctx, publish.Input{Products: map[string]publish.Product{}})
			return err
		}, func(store object.Store) error { return selftest.Publishing(ctx, store, "selftest/w1") }},
		{"follower", s3.Lock{}, func(store object.Store) error {
			_, err := store.Get(ctx, publish.HeadKey)
			return err
		}, nil},
		{"dump", lock, func(store object.Store) (err error) {
			if copied, err = takeCopy(ctx, store, codec, 2); err == nil {
				_, err = snapshot.Sweep(ctx, snapshot.SweepRequest{Store: store, Codec: codec, Product: "shop", Grace: anyAge})
			}
			return err
		}, func(store object.Store) error { return selftest.Backups(ctx, store, "selftest/") }},
		{"restore", s3.Lock{}, func(store object.Store) error {
			repository := &snapshot.Repository{Product: "shop", Stores: []snapshot.NamedStore{{Name: "s3", Store: store}}, Codec: codec}
			_, m, err := repository.Find(ctx, "", time.Time{})
			if err == nil {
				_, err = snapshot.Verify(ctx, store, codec, m, true)
			}
			return err
		}, nil},
		{"undelete", s3.Lock{}, func(store object.Store) error {
			if err := store.Delete(ctx, snapshot.ManifestKey("shop", copied.ID)); err != nil {
				return err
			}
			repository := &snapshot.Repository{Product: "shop", Stores: []snapshot.NamedStore{{Name: "s3", Store: store}}, Codec: codec}
			back, err := repository.Undelete(ctx, repository.Stores[0])
			assert.Equal(t, []string{copied.ID}, back.Snapshots)
			return err
		}, nil},
	} {
		known, err := s3.FindRole(role.name)
		require.NoError(t, err)
		needs := known.Needs
		require.NoError(t, role.works(as(role.lock, needs)), role.name)
		examined := func() []string {
			return storeurl.Examine(ctx, service.URL("prod"), s3.Options{AccessKeyID: "user", SecretAccessKey: "user-secret", Lock: role.lock,
				Attempts: 1}).Missing(known, role.lock.Mode != "")
		}
		assert.Empty(t, examined(), role.name)
		if role.check == nil {
			continue
		}
		require.NoError(t, role.check(as(role.lock, needs)), role.name)
		for i, missing := range needs {
			if missing.Action == "s3:ListBucket" { // versitygw says that what is missing is not there, to whoever asks
				continue
			}
			err := role.check(as(role.lock, slices.Delete(slices.Clone(needs), i, i+1)))
			assert.ErrorContains(t, err, "the permission "+missing.Action+" is missing", role.name)
			assert.Equal(t, []string{missing.Action}, examined(), role.name)
		}
	}
}

func TestProductCredentialsCannotAccessOtherProducts(t *testing.T) {
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	ctx := t.Context()
	service, err := s3mock.NewStrict(ctx, t.TempDir(), true, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	url, codec := service.URL("prod"), ageCodec(t)
	all := must(storeurl.Open(ctx, url, s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey}))
	others := []string{snapshot.ManifestKey("shop2", "1"), publish.HeadKey, publish.ProductKey("shop2"), "errant/shop2/db1/x"}
	for _, key := range append(others, publish.ProductKey("shop")) {
		must(all.Put(ctx, key, []byte("{}"), object.Always))
	}
	role := must(must(s3.FindRole("dump")).ForProduct(snapshot.Prefix("shop"), publish.ProductKey("shop")))
	require.NoError(t, service.AddUser(ctx, "user", "user-secret"))
	require.NoError(t, service.SetPolicy(ctx, policyFor(t, "user", role.Needs, url, true)))
	options := s3.Options{AccessKeyID: "user", SecretAccessKey: "user-secret", Attempts: 1,
		Lock: s3.Lock{Mode: "governance", Days: 1, Of: snapshot.IsImmutable}}
	store := must(storeurl.Open(ctx, url, options))

	_, err = takeCopy(ctx, store, codec, 2)
	assert.NoError(t, err)
	_, err = snapshot.Sweep(ctx, snapshot.SweepRequest{Store: store, Codec: codec, Product: "shop", Grace: anyAge})
	assert.NoError(t, err)
	assert.NoError(t, selftest.Backups(ctx, store, s3.DumpSelfTests+"db4/"))
	_, err = store.Get(ctx, publish.ProductKey("shop"))
	assert.NoError(t, err)
	examined := storeurl.Examine(ctx, url, options)
	assert.Empty(t, examined.Missing(must(s3.FindRole("dump")), true))
	for _, key := range others {
		_, err = store.Get(ctx, key)
		assert.ErrorContains(t, err, "AccessDenied", key)
		_, err = store.Put(ctx, key, []byte("x"), object.Always)
		assert.Error(t, err, key)
		assert.Error(t, store.Delete(ctx, key), key)
	}
}
