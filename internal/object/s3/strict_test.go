package s3_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	s3mock "github.com/failoverd/failoverd/testenv/s3"
)

// strict starts a service of its own for the test. Each store that it opens has its own prefix.
func strict(t *testing.T, locks bool) (open func(options s3.Options) object.Store) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	service, err := s3mock.NewStrict(t.Context(), t.TempDir(), locks, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	var opened atomic.Int32
	return func(options s3.Options) object.Store {
		options.AccessKeyID, options.SecretAccessKey = service.AccessKey, service.SecretKey
		store, err := storeurl.Open(t.Context(), service.URL(fmt.Sprintf("store/%d", opened.Add(1))), options)
		require.NoError(t, err)
		return store
	}
}

// Written objects stay, whatever permission the deleting account has.
func TestLockedObjectsSurviveDelete(t *testing.T) {
	if testing.Short() {
		t.Skip("needs versitygw")
	}
	service, err := s3mock.NewStrict(t.Context(), t.TempDir(), true, func(said string) { t.Log(said) })
	if errors.Is(err, s3mock.ErrNoStrict) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(service.Close)
	store, err := storeurl.Open(t.Context(), service.URL(""), s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey,
		Lock: s3.Lock{Mode: "compliance", Days: 3, Of: func(key string) bool { return key != "lease" }}})
	require.NoError(t, err)
	_, err = store.Put(t.Context(), "small", []byte("one"), object.IfAbsent)
	require.NoError(t, err)
	large := make([]byte, 20<<20)
	u, err := store.Upload(t.Context(), "large")
	require.NoError(t, err)
	require.NoError(t, u.Write(t.Context(), large))
	require.NoError(t, u.Commit(t.Context(), object.IfAbsent))
	for range 3 { // it is renewed
		_, err = store.Put(t.Context(), "lease", []byte("mine"), object.Always)
		require.NoError(t, err)
	}

	client := awss3.New(awss3.Options{BaseEndpoint: aws.String(service.Endpoint), Region: service.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(service.AccessKey, service.SecretKey, "")})
	versions, err := client.ListObjectVersions(t.Context(), &awss3.ListObjectVersionsInput{Bucket: &service.Bucket})
	require.NoError(t, err)
	seen := map[string]bool{}
	for _, v := range versions.Versions {
		seen[*v.Key] = true
		_, err := client.DeleteObject(t.Context(), &awss3.DeleteObjectInput{Bucket: &service.Bucket, Key: v.Key, VersionId: v.VersionId})
		if *v.Key == "lease" {
			assert.NoError(t, err)
		} else {
			assert.Error(t, err, *v.Key)
		}
	}
	assert.Len(t, seen, 3)
	for _, key := range []string{"small", "large"} {
		retention, err := client.GetObjectRetention(t.Context(), &awss3.GetObjectRetentionInput{Bucket: &service.Bucket, Key: &key})
		require.NoError(t, err)
		assert.Equal(t, types.ObjectLockRetentionModeCompliance, retention.Retention.Mode)
		assert.WithinDuration(t, time.Now().AddDate(0, 0, 3), *retention.Retention.RetainUntilDate, time.Hour)
		require.NoError(t, store.Delete(t.Context(), key), "a sweep's way to delete")
		_, err = store.Get(t.Context(), key)
		require.ErrorIs(t, err, object.ErrNotFound)
	}
	require.NoError(t, selftest.Backups(t.Context(), store, "selftest/"))

	e := storeurl.Examine(t.Context(), service.URL(""), s3.Options{AccessKeyID: service.AccessKey, SecretAccessKey: service.SecretKey})
	require.NoError(t, e.Unusable)
	assert.Equal(t, []s3.Answer{s3.Yes, s3.Yes, s3.Yes}, []s3.Answer{e.Conditions.Answer, e.Versions.Answer, e.Lock.Answer}, e)
	versions, err = client.ListObjectVersions(t.Context(),
		&awss3.ListObjectVersionsInput{Bucket: &service.Bucket, Prefix: aws.String("selftest/check-")})
	require.NoError(t, err)
	assert.Empty(t, versions.Versions, "an examination leaves no old versions either")
	assert.Empty(t, versions.DeleteMarkers)
}

func TestOpenRefusesInvalidObjectLock(t *testing.T) {
	for want, lock := range map[string]s3.Lock{"neither governance": {Mode: "strict", Days: 1}, "want 1 or more": {Mode: "compliance"}} {
		_, err := storeurl.Open(t.Context(), "s3://bucket", s3.Options{Lock: lock})
		require.ErrorContains(t, err, want)
	}
	_, err := storeurl.Open(t.Context(), "file://"+t.TempDir(), s3.Options{Lock: s3.Lock{Mode: "governance", Days: 1}})
	require.ErrorContains(t, err, "no object lock")
}

func TestBucketPassesConformanceSuiteOnStrictS3Service(t *testing.T) {
	open := strict(t, false)
	require.NoError(t, selftest.Backups(t.Context(), open(s3.Options{}), ""))
	err := selftest.Backups(t.Context(),
		open(s3.Options{Lock: s3.Lock{Mode: "governance", Days: 1, Of: func(string) bool { return false }}}), "")
	require.ErrorContains(t, err, "objectLock", "the bucket has none")
	objecttest.Conform(t, func(*testing.T) object.Store { return open(s3.Options{}) })
}
