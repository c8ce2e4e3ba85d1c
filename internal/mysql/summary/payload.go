package summary

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

// The fields before a compressed transaction (MySQL source documentation, "Transaction_payload_event").
const (
	fieldsEnd        = 0
	fieldCompression = 2
	uncompressed     = 255
)

// unpack takes the events of a compressed transaction one by one. The library would hold all of them at once.
func (r *Reader) unpack(body []byte) error {
	events, err := r.payload(body)
	if err != nil {
		return err
	}
	for {
		r.unpacked.Reset()
		n, err := io.CopyN(&r.unpacked, events, replication.EventHeaderSize)
		if n == 0 && errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			_, err = io.CopyN(&r.unpacked, events, event.Size(r.unpacked.Bytes())-n)
		}
		if err != nil {
			return fmt.Errorf("compressed events: %w", err)
		}
		if err := r.take(r.inner, r.unpacked.Bytes(), 0); err != nil {
			return err
		}
	}
}

// payload returns the events that follow the fields. Each field is a type, a length and a value.
func (r *Reader) payload(body []byte) (_ io.Reader, err error) {
	compression := uint64(0)
	for len(body) > 0 && body[0] != fieldsEnd {
		if len(body) < 2 || len(body) < 2+int(body[1]) {
			return nil, errors.New("a compressed transaction is cut off")
		}
		value := body[2 : 2+int(body[1])]
		if body[0] == fieldCompression {
			compression, _, _ = gomysql.LengthEncodedInt(value)
		}
		body = body[2+len(value):]
	}
	events := bytes.NewReader(body[min(1, len(body)):])
	if compression == uncompressed {
		return events, nil
	}
	if r.unpacker == nil {
		if r.unpacker, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)); err != nil { // one starts no goroutine
			return nil, err
		}
	}
	return r.unpacker, r.unpacker.Reset(events)
}
