package s3

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/failoverd/failoverd/internal/object"
)

// dialect records how a store was found to differ from Amazon S3.
type dialect struct {
	// bareETags is true if the ETag in a write's If-Match must be unquoted, as at Ceph's gateway and DigitalOcean Spaces.
	bareETags atomic.Bool
	// md5Parts is true if parts need Content-MD5 in place of x-amz-checksum-sha256, as at Cloudflare R2.
	md5Parts atomic.Bool
}

// writeConditionally calls write with cond, with the ETag quoted or not as the store needs. A refused write is repeated with an unquoted
// ETag only if the object still has that ETag, and a test on another object has proved that the store compares unquoted ETags. A store may
// ignore a header that it cannot parse.
func (b *bucket) writeConditionally(ctx context.Context, key string, cond object.Condition, write func(object.Condition) error) error {
	etag, _ := cond.Match()
	if unquoteETag(etag) == etag || unquoteETag(etag) == "" {
		return write(cond)
	}
	if b.dialect.bareETags.Load() {
		return write(object.IfMatch(unquoteETag(etag)))
	}
	refusal := write(cond)
	if !errors.Is(refusal, object.ErrConflict) {
		return refusal
	}
	wantsBare, err := b.hasETag(ctx, key, etag)
	if wantsBare {
		wantsBare, err = b.needsUnquotedETags(ctx)
	}
	if errors.Is(err, object.ErrUnavailable) {
		return err
	}
	if !wantsBare {
		return refusal
	}
	b.dialect.bareETags.Store(true)
	return write(object.IfMatch(unquoteETag(etag)))
}

func unquoteETag(etag string) string { return strings.Trim(etag, `"`) }

func (b *bucket) hasETag(ctx context.Context, key, etag string) (bool, error) {
	out, err := b.head(ctx, key)
	if hasStatus(err, http.StatusNotFound) {
		return false, nil
	}
	if err != nil {
		return false, b.mapError(ctx, "read the ETag of "+key, err)
	}
	return aws.ToString(out.ETag) == etag, nil
}

// needsUnquotedETags tests, on a scratch object, whether the store honours If-Match only with an unquoted ETag.
func (b *bucket) needsUnquotedETags(ctx context.Context) (bool, error) {
	key, unlocked := examinedPrefix+rand.Text()+"-etag", b.withLock(Lock{})
	first, err := unlocked.put(ctx, key, []byte("first"), object.Always)
	if err != nil {
		return false, err
	}
	defer func() { _ = b.Delete(ctx, key) }() // a leftover does no harm
	etag := aws.ToString(first.ETag)
	for i, try := range []struct {
		etag string
		want error
	}{{etag, object.ErrConflict}, {unquoteETag(etag), nil}, {unquoteETag(etag), object.ErrConflict}} { // the last is outdated
		if _, err := unlocked.put(ctx, key, fmt.Append(nil, i), object.IfMatch(try.etag)); !errors.Is(err, try.want) {
			return false, err
		}
	}
	return true, nil
}

// hasStatus says whether the error is an answer with this HTTP status.
func hasStatus(err error, status int) bool { return statusOf(err) == status }
