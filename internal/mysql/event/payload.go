package event

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"
)

// The header field types and compression codes of a compressed transaction (MySQL source documentation, "Transaction_payload_event").
const (
	fieldsEnd         = 0
	fieldPackedSize   = 1
	fieldCompression  = 2
	fieldUnpackedSize = 3

	byZstd = 0
	// maxWindow is the window of zstd's highest level.
	maxWindow = 128 << 20
)

// PayloadCodec decompresses and recompresses transaction payload events. Its zero value is ready, and keeps its buffers from call to call.
type PayloadCodec struct {
	unpacker *zstd.Decoder
	packer   *zstd.Encoder
	event    bytes.Buffer
}

// Each calls take for each event in the body of a payload event. It streams them, whereas go-mysql would hold all at once. The events have
// no checksums, and are valid only during the call.
func (p *PayloadCodec) Each(body []byte, take func(raw []byte) error) error {
	events, err := p.decompress(body)
	if err != nil {
		return err
	}
	for {
		p.event.Reset()
		n, err := io.CopyN(&p.event, events, replication.EventHeaderSize)
		if n == 0 && errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			_, err = io.CopyN(&p.event, events, Size(p.event.Bytes())-n)
		}
		if err != nil {
			return fmt.Errorf("compressed events: %w", err)
		}
		if err := take(p.event.Bytes()); err != nil {
			return err
		}
	}
}

// decompress returns a reader of the events in a payload body. Each header field before them is a type, a length and a value.
func (p *PayloadCodec) decompress(body []byte) (_ io.Reader, err error) {
	compressed := true
	for len(body) > 0 && body[0] != fieldsEnd {
		if len(body) < 2 || len(body) < 2+int(body[1]) {
			return nil, errors.New("a compressed transaction is cut off")
		}
		value := body[2 : 2+int(body[1])]
		if body[0] == fieldCompression {
			compressed = bytes.Equal(value, []byte{byZstd})
		}
		body = body[2+len(value):]
	}
	events := bytes.NewReader(body[min(1, len(body)):])
	if !compressed {
		return events, nil
	}
	if p.unpacker == nil {
		// A concurrency of one starts no goroutine.
		if p.unpacker, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)); err != nil {
			return nil, err
		}
	}
	return p.unpacker, p.unpacker.Reset(events)
}

// Edit applies edit to the event if it matches, or to each matching event in its compressed payload. It never modifies raw: the result is a
// copy, unless nothing matches.
func (p *PayloadCodec) Edit(raw []byte, matches func(raw []byte) bool, edit func(raw []byte)) (edited []byte, err error) {
	isPayload := Type(raw) == replication.TRANSACTION_PAYLOAD_EVENT
	if !isPayload && !matches(raw) {
		return raw, nil
	}
	end := len(raw)
	if HasChecksum(raw) {
		end -= crc32.Size
	}
	if isPayload {
		body, err := p.repack(raw[replication.EventHeaderSize:end], matches, edit)
		if body == nil {
			return raw, err
		}
		edited = slices.Concat(raw[:replication.EventHeaderSize], body, raw[end:])
		binary.LittleEndian.PutUint32(edited[sizeAt:], uint32(len(edited)))
	} else {
		edited = slices.Clone(raw)
		edit(edited)
	}
	if end < len(raw) {
		SetChecksum(edited)
	}
	return edited, nil
}

// repack applies edit to the matching events in a compressed payload, and returns the new body. It returns nil if no event matches.
func (p *PayloadCodec) repack(body []byte, matches func(raw []byte) bool, edit func(raw []byte)) (repacked []byte, err error) {
	size, found := 0, false
	err = p.Each(body, func(raw []byte) error {
		size, found = size+len(raw), found || matches(raw)
		return nil
	})
	if err != nil || !found {
		return nil, err
	}
	if p.packer == nil {
		if p.packer, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1)); err != nil {
			return nil, err
		}
	}
	var packed bytes.Buffer
	p.packer.Reset(&packed)
	err = p.Each(body, func(raw []byte) error {
		if matches(raw) {
			edit(raw)
		}
		_, err := p.packer.Write(raw)
		return err
	})
	if err := errors.Join(err, p.packer.Close()); err != nil {
		return nil, err
	}
	return slices.Concat(encodePayloadField(fieldCompression, byZstd), encodePayloadField(fieldUnpackedSize, size),
		encodePayloadField(fieldPackedSize, packed.Len()),
		[]byte{fieldsEnd}, packed.Bytes()), nil
}

// encodePayloadField encodes one header field of a compressed transaction: its type (kind), length and value.
func encodePayloadField(kind byte, value int) []byte {
	encoded := gomysql.PutLengthEncodedInt(uint64(value))
	return append([]byte{kind, byte(len(encoded))}, encoded...)
}
