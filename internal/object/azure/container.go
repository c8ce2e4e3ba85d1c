// Package azure implements remote.Service with Azure Blob Storage. It is the only place that knows Azure's SDK. It must not repeat a
// request.
package azure

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/remote"
)

// The roles that read, and that also write and delete.
const (
	ReaderRole = "Storage Blob Data Reader"
	WriterRole = "Storage Blob Data Contributor"
)

type service struct {
	client *container.Client
	name   string
}

// New returns the container of an azblob:// URL, and sends nothing.
func New(u object.URL, getenv func(string) string, client *http.Client) (remote.Service, error) {
	c, err := connect(u, getenv, client)
	if err != nil {
		return nil, fmt.Errorf("the credentials for Azure: %w", err)
	}
	return &service{c, u.Bucket}, nil
}

func (s *service) Get(ctx context.Context, name, unlessETag string, offset, size int64) (remote.Download, error) {
	options := blob.DownloadStreamOptions{Range: blob.HTTPRange{Offset: offset, Count: size}}
	if unlessETag != "" {
		only := blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETag(unlessETag))}
		options.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &only}
	}
	var raw *http.Response
	r, err := s.client.NewBlobClient(name).DownloadStream(policy.WithCaptureResponse(ctx, &raw), &options)
	if err != nil {
		return remote.Download{}, s.refusal(err, ReaderRole)
	}
	if raw.StatusCode == http.StatusNotModified { // the SDK takes that for a success
		raw.Body.Close()
		return remote.Download{}, object.ErrNotModified
	}
	return remote.Download{Body: r.Body, Size: valueOf(r.ContentLength), ETag: string(valueOf(r.ETag))}, nil
}

func (s *service) Put(ctx context.Context, name string, body []byte, cond object.Condition) (string, error) {
	r, err := s.client.NewBlockBlobClient(name).Upload(ctx, streaming.NopCloser(bytes.NewReader(body)),
		&blockblob.UploadOptions{AccessConditions: conditions(cond), TransactionalValidation: checksumOf(body)})
	return string(valueOf(r.ETag)), s.writeRefusal(err)
}

func checksumOf(data []byte) blob.TransferValidationType {
	sum := md5.Sum(data)
	return blob.TransferValidationTypeMD5(sum[:])
}

func conditions(cond object.Condition) *blob.AccessConditions {
	var only blob.ModifiedAccessConditions
	if etag, asked := cond.Match(); asked {
		only.IfMatch = new(azcore.ETag(etag))
	} else if cond.Absent() {
		only.IfNoneMatch = new(azcore.ETagAny)
	}
	return &blob.AccessConditions{ModifiedAccessConditions: &only}
}

func (s *service) List(ctx context.Context, prefix, from, page string, size int) (entries []object.Entry, next string, err error) {
	options := container.ListBlobsFlatOptions{Prefix: &prefix, MaxResults: new(int32(size)),
		Include: container.ListBlobsInclude{Metadata: true}}
	if from != "" {
		options.StartFrom = &from
	}
	if page != "" {
		options.Marker = &page
	}
	r, err := s.client.NewListBlobsFlatPager(&options).NextPage(ctx)
	if err != nil {
		return nil, "", s.refusal(err, ReaderRole)
	}
	if r.Segment == nil {
		return nil, "", fmt.Errorf("%w: its answer is no listing", object.ErrUnavailable)
	}
	for _, item := range r.Segment.BlobItems {
		if p := valueOf(item.Properties); item.Metadata["hdi_isfolder"] == nil { // a hierarchical namespace lists its directories
			entries = append(entries, object.Entry{Key: valueOf(item.Name), Size: valueOf(p.ContentLength), Modified: valueOf(p.LastModified)})
		}
	}
	return entries, valueOf(r.NextMarker), nil
}

func (s *service) Delete(ctx context.Context, name string) error {
	_, err := s.client.NewBlobClient(name).Delete(ctx, nil)
	return s.refusal(err, WriterRole)
}

// blocks is an upload. A blob has at most 50,000 blocks, whose IDs have one length. Another upload of the same name has another id.
type blocks struct {
	*service
	blob *blockblob.Client
	id   string
}

func (s *service) Begin(_ context.Context, name string) (remote.Parts, error) {
	return &blocks{s, s.client.NewBlockBlobClient(name), rand.Text()[:20]}, nil
}

func (b *blocks) idAt(offset int64) string {
	return base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s%016x", b.id, offset))
}

func (b *blocks) Send(ctx context.Context, offset int64, part []byte) error {
	_, err := b.blob.StageBlock(ctx, b.idAt(offset), streaming.NopCloser(bytes.NewReader(part)),
		&blockblob.StageBlockOptions{TransactionalValidation: checksumOf(part)})
	return b.refusal(err, WriterRole)
}

func (b *blocks) Finish(ctx context.Context, offset int64, part []byte, cond object.Condition) error {
	if err := b.Send(ctx, offset, part); err != nil {
		return err
	}
	var ids []string
	for at := int64(0); at <= offset; at += object.PartBytes {
		ids = append(ids, b.idAt(at))
	}
	_, err := b.blob.CommitBlockList(ctx, ids, &blockblob.CommitBlockListOptions{AccessConditions: conditions(cond)})
	return b.writeRefusal(err)
}

// writeRefusal is refusal for a conditional write. Another writer's commit removes the blocks of this one.
func (s *service) writeRefusal(err error) error {
	if bloberror.HasCode(err, bloberror.BlobAlreadyExists, bloberror.BlobNotFound, bloberror.InvalidBlockList) {
		return object.ErrConflict
	}
	return s.refusal(err, WriterRole)
}

// refusal translates an error ("Azure Blob Storage error codes"). role allows the request. The SDK's own text is left out: it changes
// with each request, and may quote a signature.
func (s *service) refusal(err error, role string) error {
	answer, answered := errors.AsType[*azcore.ResponseError](err)
	if !answered {
		return err
	}
	said := strings.TrimSpace(fmt.Sprint(answer.StatusCode, " ", answer.ErrorCode))
	switch code := bloberror.Code(answer.ErrorCode); {
	case code == bloberror.BlobNotFound:
		return object.ErrNotFound
	case code == bloberror.ContainerNotFound:
		return fmt.Errorf("container %s does not exist", s.name)
	case code == bloberror.AuthorizationPermissionMismatch:
		return &object.DeniedError{Missing: "the role " + role + ", or its rights in a SAS", Said: said}
	case code == bloberror.ServerBusy:
		return remote.StatusError(http.StatusTooManyRequests, said)
	case code == bloberror.LeaseIDMissing:
		return errors.New(said + ": somebody holds a lease on it")
	case answer.StatusCode == http.StatusUnauthorized, answer.StatusCode == http.StatusForbidden:
		return fmt.Errorf("%s: check the key, SAS or tenant, the role %s, and the storage account's firewall", said, role)
	}
	return remote.StatusError(answer.StatusCode, said)
}

func valueOf[T any](p *T) T { return *cmp.Or(p, new(T)) }
