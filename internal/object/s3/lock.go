package s3

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/selftest"
)

// withLock returns a copy of the bucket whose writes use this Object Lock retention.
func (b *bucket) withLock(lock Lock) *bucket {
	other := *b
	other.lock = lock
	return &other
}

// tryLock tests Object Lock: it writes an object with a retention of one minute, and reads its retention back: some stores take the headers
// and ignore them. The error is that of the write.
func (b *bucket) tryLock(ctx context.Context, key string) (Finding, error) {
	written, err := b.withLock(Lock{Mode: b.lock.Mode, briefly: true}).put(ctx, key, []byte("locked"), object.Always)
	if err != nil {
		return Finding{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	out, err := b.client.GetObjectRetention(ctx, &s3.GetObjectRetentionInput{Bucket: &b.name, Key: aws.String(b.prefix + key)})
	switch {
	case err == nil && out.Retention != nil && strings.EqualFold(string(out.Retention.Mode), b.lock.Mode):
		return Finding{Answer: Yes}, nil
	case isDenied(err) && isVersion(aws.ToString(written.VersionId)):
		return Finding{Unknown, "the store took a lock; s3:GetObjectRetention tells whether it keeps it; no role needs it"}, nil
	case err != nil && errors.Is(b.mapError(ctx, "", err), object.ErrUnavailable) && isVersion(aws.ToString(written.VersionId)):
		return Finding{Unknown, b.mapError(ctx, "read the retention of "+key, err).Error()}, nil
	}
	return Finding{No, "the store takes an object with a lock, and does not lock it"}, nil
}

// isVersion reports whether a version ID comes from a versioned bucket. Without versioning, S3 uses the ID "null".
func isVersion(id string) bool { return id != "" && id != "null" }

// CheckLock fails if Object Lock is configured and the store is known not to support it.
func (b *bucket) CheckLock(ctx context.Context, key string) error {
	if b.lock.Mode == "" {
		return nil
	}
	found, err := b.tryLock(ctx, key)
	switch {
	case err != nil:
		return fmt.Errorf("write an object with a lock (objectLock): %w", selftest.WithHint("s3:PutObjectRetention", err))
	case found.Answer == No:
		return fmt.Errorf("objectLock: %s; use a bucket with object lock, or remove objectLock", found.Why)
	}
	return nil
}

// probeObjectLock finds out whether the bucket can lock objects, and with options.Lock whether these credentials may.
func (e *Examination) probeObjectLock(ctx context.Context, b *bucket, key string) Finding {
	if b.lock.Mode != "" {
		if lacks := e.lacks["s3:PutObject"]; lacks != "" {
			return Finding{Unknown, lacks + " is missing"}
		}
		found, err := b.tryLock(ctx, key+"-lock")
		_ = b.Delete(ctx, key+"-lock") // it leaves the locked version, unseen
		switch {
		case e.recordDenial("s3:PutObjectRetention", err):
			return Finding{Unknown, describeDenial("s3:PutObjectRetention", err)}
		case err != nil:
			return Finding{No, err.Error()}
		}
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	out, err := b.client.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: &b.name})
	switch {
	case err == nil && out.ObjectLockConfiguration != nil && out.ObjectLockConfiguration.ObjectLockEnabled == types.ObjectLockEnabledEnabled:
		return Finding{Answer: Yes}
	case err == nil, hasCode(err, "ObjectLockConfigurationNotFoundError"):
		return Finding{No, "the bucket was made without it"}
	case isDenied(err):
		return Finding{Unknown, "s3:GetBucketObjectLockConfiguration tells; no role needs it"}
	}
	return Finding{Unknown, b.mapError(ctx, "ask for the object lock", err).Error()}
}
