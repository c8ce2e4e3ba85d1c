package s3

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/selftest"
)

// Deleted lists the deleted or overwritten objects below prefix that can be recovered. In a versioned bucket, a plain DELETE only hides the
// object behind a marker (Amazon S3 user guide, "Working with delete markers"), and a PUT hides it behind a new version.
func (b *bucket) Deleted(ctx context.Context, prefix string) ([]object.Deleted, error) {
	found := map[string]*keyVersions{}
	of := func(key *string) *keyVersions {
		if found[*key] == nil {
			found[*key] = &keyVersions{}
		}
		return found[*key]
	}
	pages := s3.NewListObjectVersionsPaginator(b.client, &s3.ListObjectVersionsInput{Bucket: &b.name, Prefix: aws.String(b.prefix + prefix)})
	for pages.HasMorePages() {
		page, err := b.versionsPage(ctx, pages)
		if err != nil {
			return nil, selftest.WithHint("s3:ListBucketVersions", b.mapError(ctx, "list the versions of "+prefix, err))
		}
		for _, v := range page.Versions {
			of(v.Key).written = append(of(v.Key).written, v)
		}
		for _, m := range page.DeleteMarkers {
			of(m.Key).markers = append(of(m.Key).markers, m)
		}
	}
	var out []object.Deleted
	for key, v := range found {
		if d, is := v.asDeleted(strings.TrimPrefix(key, b.prefix)); is {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b object.Deleted) int { return strings.Compare(a.Key, b.Key) })
	return out, nil
}

// keyVersions holds the versions and delete markers of one key, newest first, as S3 lists them.
type keyVersions struct {
	written []types.ObjectVersion
	markers []types.DeleteMarkerEntry
}

// asDeleted returns the key as an object.Deleted, and reports whether its first version is hidden by a delete marker or other content.
func (v *keyVersions) asDeleted(key string) (d object.Deleted, is bool) {
	if len(v.written) == 0 {
		return d, false
	}
	first, newest := v.written[len(v.written)-1], v.written[0]
	d = object.Deleted{Key: key, First: aws.ToString(first.VersionId), Size: aws.ToInt64(first.Size)}
	note := func(at *time.Time) {
		if at != nil && at.After(d.At) {
			d.At = *at
		}
	}
	for _, m := range v.markers {
		d.Markers = append(d.Markers, aws.ToString(m.VersionId))
		is = is || aws.ToBool(m.IsLatest)
		note(m.LastModified)
	}
	for _, w := range v.written[:len(v.written)-1] {
		d.Over = append(d.Over, aws.ToString(w.VersionId))
		note(w.LastModified)
	}
	return d, is || aws.ToInt64(newest.Size) != d.Size || aws.ToString(newest.ETag) != aws.ToString(first.ETag)
}

func (b *bucket) versionsPage(ctx context.Context, pages *s3.ListObjectVersionsPaginator) (*s3.ListObjectVersionsOutput, error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	return pages.NextPage(ctx)
}

// Undelete makes an object's first version current again, by removing the delete markers and later versions. If a later version is locked,
// it copies the first version on top instead.
func (b *bucket) Undelete(ctx context.Context, d object.Deleted) error {
	for _, marker := range d.Markers {
		if err := b.removeVersion(ctx, d.Key, marker); err != nil {
			return selftest.WithHint("s3:DeleteObjectVersion", err)
		}
	}
	for _, over := range d.Over {
		err := b.removeVersion(ctx, d.Key, over)
		if errors.Is(err, object.ErrUnavailable) || ctx.Err() != nil {
			return err
		}
		if err != nil {
			return b.copyFirstVersion(ctx, d)
		}
	}
	return nil
}

// copyFirstVersion copies an object's first version onto its key, so that this content is current again.
func (b *bucket) copyFirstVersion(ctx context.Context, d object.Deleted) error {
	source := strings.ReplaceAll((&url.URL{Path: b.name + "/" + b.prefix + d.Key}).EscapedPath(), "+", "%2B") // S3 reads a plus as a space
	in := &s3.CopyObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + d.Key),
		CopySource: aws.String(source + "?versionId=" + url.QueryEscape(d.First))}
	in.ServerSideEncryption, in.SSEKMSKeyId = b.sse.headers()
	if mode, until := b.lock.retention(d.Key, time.Now()); mode != "" {
		in.ObjectLockMode, in.ObjectLockRetainUntilDate = types.ObjectLockMode(mode), &until
	}
	ctx, cancel := context.WithTimeout(ctx, b.timeoutFor(d.Size))
	defer cancel()
	if _, err := b.client.CopyObject(ctx, in); err != nil {
		return selftest.WithHint("s3:GetObjectVersion and s3:PutObject", b.mapError(ctx, "undelete "+d.Key, err))
	}
	return nil
}

func (b *bucket) removeVersion(ctx context.Context, key, version string) error {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	if _, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + key),
		VersionId: &version}); err != nil {
		return b.mapError(ctx, "undelete "+key, err)
	}
	return nil
}
