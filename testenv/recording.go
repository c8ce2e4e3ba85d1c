package testenv

import (
	"bytes"
	"sync"
)

// Recording has all bytes that the proxies of a chain have carried.
type Recording struct {
	mu      sync.Mutex
	streams []*bytes.Buffer
}

// stream returns the function that records one direction of a connection. A nil Recording records nothing.
func (r *Recording) stream() func([]byte) {
	if r == nil {
		return func([]byte) {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	stream := &bytes.Buffer{}
	r.streams = append(r.streams, stream)
	return func(data []byte) {
		r.mu.Lock()
		defer r.mu.Unlock()
		stream.Write(data)
	}
}

// Count returns how often the text was carried.
func (r *Recording) Count(text string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, stream := range r.streams {
		n += bytes.Count(stream.Bytes(), []byte(text))
	}
	return n
}
