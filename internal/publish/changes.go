package publish

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// A client that has the last document gets the next one as a delta: compressed by zstd with the last one as
// dictionary (RFC 9842). The signature still covers the whole document.
const (
	// DictionaryHeader carries the SHA-256 of the config that the client already has.
	DictionaryHeader = "Available-Dictionary"
	// DeltaEncoding is the Content-Encoding of a delta response.
	DeltaEncoding = "dcz"
	// minDeltaBytes is the smallest config for which a delta is used. Smaller ones are sent faster than they are compressed.
	minDeltaBytes = 64 << 10
)

// deltaMagic begins a delta response. The SHA-256 of the base config follows.
var deltaMagic = []byte("\x5e\x2a\x4d\x18\x20\x00\x00\x00")

// deltaEncoder compresses the next config with zstd, with the previous config as the dictionary.
type deltaEncoder struct {
	from    [sha256.Size]byte // the SHA-256 of the previous config
	encoder *zstd.Encoder
}

// newDeltaEncoder returns an encoder for deltas against head. It loads the dictionary in advance, which takes 50 ms for a megabyte, so
// that a failover does not wait for that.
func newDeltaEncoder(head *Head) (*deltaEncoder, error) {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderDictRaw(0, head.Bytes), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(2*MaxBytes), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return nil, err
	}
	encoder.EncodeAll([]byte(signatureMember), nil) // reads the dictionary
	return &deltaEncoder{from: sha256.Sum256(head.Bytes), encoder: encoder}, nil
}

// encode returns next as a delta, for the body of an HTTP response.
func (c *deltaEncoder) encode(next *Head) []byte {
	return c.encoder.EncodeAll(next.Bytes, append(bytes.Clone(deltaMagic), c.from[:]...))
}

// RequestDelta sets the headers that request the next config as a delta against "has", the config that the client already has. It does
// nothing for a small config.
func RequestDelta(r *http.Request, has []byte) {
	if len(has) < minDeltaBytes {
		return
	}
	sum := sha256.Sum256(has)
	r.Header.Set("Accept-Encoding", DeltaEncoding)
	r.Header.Set(DictionaryHeader, dictionaryHeaderValue(sum[:]))
}

// dictionaryHeaderValue formats the hash sum for the Available-Dictionary HTTP header: base64 between colons.
func dictionaryHeaderValue(sum []byte) string {
	return ":" + base64.StdEncoding.EncodeToString(sum) + ":"
}

// acceptsDelta reports whether r accepts a delta against the config whose SHA-256 is from.
func acceptsDelta(r *http.Request, from []byte) bool {
	return strings.Contains(r.Header.Get("Accept-Encoding"), DeltaEncoding) && r.Header.Get(DictionaryHeader) == dictionaryHeaderValue(from)
}

var errDeltaMismatch = errors.New("the changes are not to the config that is here")

// ApplyDelta rebuilds the full config from the client's previous config ("has") and a response body in DeltaEncoding.
func ApplyDelta(has, answer []byte) ([]byte, error) {
	sum := sha256.Sum256(has)
	body, ok := bytes.CutPrefix(answer, append(bytes.Clone(deltaMagic), sum[:]...))
	if !ok {
		return nil, errDeltaMismatch
	}
	decoder, err := zstd.NewReader(nil, zstd.WithDecoderDictRaw(0, has), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(2*MaxBytes))
	if err != nil {
		return nil, err
	}
	defer decoder.Close()
	next, err := decoder.DecodeAll(body, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errDeltaMismatch, err)
	}
	return next, nil
}
