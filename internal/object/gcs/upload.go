package gcs

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/remote"
)

// absent is the generation that only a missing object matches.
const absent = "0"

func (b *bucket) uploadURL(kind, name, generation string) string {
	query := url.Values{"uploadType": {kind}, "name": {name}}
	if generation != "" {
		query.Set("ifGenerationMatch", generation)
	}
	return b.endpoint + "/upload" + b.objects() + "?" + query.Encode()
}

// checksum is a CRC32C. The store refuses an object that has another.
type checksum uint32

func (c checksum) with(data []byte) checksum {
	return checksum(crc32.Update(uint32(c), crc32.MakeTable(crc32.Castagnoli), data))
}
func (c checksum) String() string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(c)))
}

func (b *bucket) Put(ctx context.Context, name string, body []byte, cond object.Condition) (string, error) {
	generation, asked := cond.Match()
	if asked && !isGeneration(generation) {
		return "", object.ErrConflict
	} else if cond.Absent() {
		generation = absent
	}
	metadata, err := json.Marshal(resource{Name: name, CRC32C: checksum(0).with(body).String()})
	if err != nil {
		return "", err
	}
	boundary := rand.Text()
	head := fmt.Appendf(nil, "--%s\r\nContent-Type: application/json\r\n\r\n%s\r\n--%[1]s\r\nContent-Type: application/octet-stream\r\n\r\n",
		boundary, metadata)
	r, err := b.send(ctx, http.MethodPost, b.uploadURL("multipart", name, generation),
		http.Header{"Content-Type": {"multipart/related; boundary=" + boundary}}, slices.Concat(head, body, []byte("\r\n--"+boundary+"--\r\n")))
	if err != nil {
		return "", b.ofBucket(err)
	}
	var written resource
	err = decode(r, &written)
	return written.Generation, err
}

// session is a resumable upload. The store takes its condition at the beginning, so it may replace only the generation that was there then.
type session struct {
	*bucket
	url, replaces string
	sum           checksum // of the parts that were sent
}

func (b *bucket) Begin(ctx context.Context, name string) (remote.Parts, error) {
	present := resource{Generation: absent}
	r, err := b.send(ctx, http.MethodGet, b.urlOf(name)+"?fields=generation", nil, nil)
	if err == nil {
		err = decode(r, &present)
	}
	if err != nil && !errors.Is(err, object.ErrNotFound) {
		return nil, err
	}
	r, err = b.send(ctx, http.MethodPost, b.uploadURL("resumable", name, present.Generation),
		http.Header{"Content-Type": {"application/json"}}, []byte("{}"))
	if err != nil {
		return nil, b.ofBucket(err)
	}
	defer r.Body.Close()
	location, err := r.Location()
	if err != nil {
		return nil, err
	}
	return &session{bucket: b, url: b.endpoint + location.RequestURI(), replaces: present.Generation}, nil
}

// Send relies on the store ignoring the bytes that it has already. It may keep only the beginning of a part, which is then sent again.
func (s *session) Send(ctx context.Context, offset int64, part []byte) error {
	r, err := s.put(ctx, offset, part, "*", http.Header{})
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.Header.Get("Range") != fmt.Sprintf("bytes=0-%d", offset+int64(len(part))-1) {
		return errShort
	}
	s.sum = s.sum.with(part)
	return nil
}

var errShort = fmt.Errorf("%w: it has not kept the whole part", object.ErrUnavailable)

func (s *session) Finish(ctx context.Context, offset int64, part []byte, cond object.Condition) error {
	if !cond.Holds(s.replaces != absent, s.replaces) {
		return object.ErrConflict
	}
	sum := s.sum.with(part).String()
	r, err := s.put(ctx, offset, part, fmt.Sprint(offset+int64(len(part))), http.Header{"X-Goog-Hash": {"crc32c=" + sum}})
	if err != nil {
		return err
	}
	var written resource
	if err = decode(r, &written); r.StatusCode == http.StatusPermanentRedirect {
		return errShort
	} else if err == nil && written.CRC32C != sum {
		return errors.New("the store has other bytes than were sent")
	}
	return err
}

func (s *session) put(ctx context.Context, offset int64, part []byte, total string, header http.Header) (*http.Response, error) {
	header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%s", offset, offset+int64(len(part))-1, total))
	r, err := s.send(ctx, http.MethodPut, s.url, header, part)
	if errors.Is(err, object.ErrNotFound) {
		return nil, fmt.Errorf("the upload is not there any more: %w", object.ErrConflict)
	}
	return r, err
}
