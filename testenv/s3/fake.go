package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// Fake is an S3 service in this process, holding its data in memory, that can be made to misbehave. It honours
// If-Match and If-None-Match on PUT; it checks no signature and no SHA-256, ignores If-Match on DELETE and
// If-None-Match at multipart completion, and has no object lock.
type Fake struct {
	Endpoint  string // http://host:port, for path-style requests
	Bucket    string
	Region    string
	AccessKey string
	SecretKey string

	addr    string
	backend *s3mem.Backend
	handler http.Handler

	mu     sync.Mutex
	server *http.Server // nil while down
	ended  chan struct{}
	faults faults
}

type faults struct {
	delay     time.Duration
	status    int
	failing   int // requests still to fail, negative for all
	loseReply int
	hidden    bool
}

// NewFake serves on a free port of 127.0.0.1 until Close.
func NewFake(ctx context.Context) (*Fake, error) { return NewFakeAt(ctx, "127.0.0.1:0") }

// NewFakeAt serves on a given host:port, for viewers in network namespaces.
func NewFakeAt(ctx context.Context, addr string) (*Fake, error) {
	backend := s3mem.New()
	s := &Fake{backend: backend, Bucket: "failoverd", Region: "us-east-1", AccessKey: "test-key", SecretKey: "test-secret"}
	if err := backend.CreateBucket(s.Bucket); err != nil {
		return nil, fmt.Errorf("create bucket: %w", err)
	}
	s.handler = gofakes3.New(backend, gofakes3.WithTimeSkewLimit(0),
		gofakes3.WithLogger(gofakes3.DiscardLog())).Server()
	if err := s.listen(ctx, addr); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Fake) listen(ctx context.Context, addr string) error {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("serve S3: %w", err)
	}
	s.addr = listener.Addr().String()
	s.Endpoint = "http://" + s.addr
	server := &http.Server{Handler: s, ReadHeaderTimeout: 30 * time.Second,
		ErrorLog: log.New(io.Discard, "", 0)} // it complains of replies that are lost on purpose
	ended := make(chan struct{})
	s.server, s.ended = server, ended
	go func() {
		defer close(ended)
		_ = server.Serve(listener) // always ends with ErrServerClosed, by Down or Close
	}()
	return nil
}

// ServeHTTP applies the faults that are set and passes the request on.
func (s *Fake) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	fault := s.take()
	if fault.delay > 0 {
		timer := time.NewTimer(fault.delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-r.Context().Done():
			return
		}
	}
	if fault.failing != 0 {
		refuse(w, fault.status)
		return
	}
	if object := strings.TrimPrefix(r.URL.Path, "/"+s.Bucket+"/"); fault.hidden && r.Method == http.MethodGet && object != "" &&
		object != r.URL.Path {
		refuse(w, http.StatusNotFound)
		return
	}
	if fault.loseReply > 0 {
		s.handler.ServeHTTP(lost{http.Header{}}, r)
		panic(http.ErrAbortHandler) // net/http's way to cut the connection
	}
	s.handler.ServeHTTP(w, r)
}

func refuse(w http.ResponseWriter, status int) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>made to fail</Message></Error>", errorCode(status))
}

// take returns the faults of one request and counts it.
func (s *Fake) take() faults {
	s.mu.Lock()
	defer s.mu.Unlock()
	fault := s.faults
	if s.faults.failing > 0 {
		s.faults.failing--
	}
	if fault.failing == 0 && s.faults.loseReply > 0 {
		s.faults.loseReply--
	}
	return fault
}

// Down refuses connections, and cuts those there are, until Up.
func (s *Fake) Down() {
	s.mu.Lock()
	server, ended := s.server, s.ended
	s.server = nil
	s.mu.Unlock()
	if server != nil {
		server.Close()
		<-ended
	}
}

// Up serves again at the same address, with the data kept and no fault set.
func (s *Fake) Up(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = faults{}
	if s.server != nil {
		return nil
	}
	return s.listen(ctx, s.addr)
}

// Delay holds every request back for d.
func (s *Fake) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults.delay = d
}

// Fail answers the next n requests with an HTTP status and without effect; n < 0 means all until Up.
func (s *Fake) Fail(status, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults.status, s.faults.failing = status, n
}

// LoseReply performs each of the next n requests and then cuts the connection instead of answering.
func (s *Fake) LoseReply(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults.loseReply = n
}

// Hide answers reads with "no such object", until Up. Listing and writing work as before.
func (s *Fake) Hide() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults.hidden = true
}

// Put writes an object behind the service's back, whatever its faults.
func (s *Fake) Put(key string, body []byte) error {
	_, err := s.backend.PutObject(s.Bucket, key, map[string]string{}, bytes.NewReader(body), int64(len(body)), nil)
	return err
}

// Read returns an object behind the service's back.
func (s *Fake) Read(key string) ([]byte, error) {
	o, err := s.backend.GetObject(s.Bucket, key, nil)
	if err != nil {
		return nil, err
	}
	defer o.Contents.Close()
	return io.ReadAll(o.Contents)
}

// Keys are those of all objects, sorted.
func (s *Fake) Keys() ([]string, error) {
	all, err := s.backend.ListBucket(s.Bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, err
	}
	var out []string
	for _, o := range all.Contents {
		out = append(out, o.Key)
	}
	slices.Sort(out)
	return out, nil
}

// Close ends the service.
func (s *Fake) Close() { s.Down() }

// errorCode is the error code S3 sends with a status (Amazon S3 API reference, "Error responses").
func errorCode(status int) string {
	switch status {
	case http.StatusForbidden:
		return "AccessDenied"
	case http.StatusNotFound:
		return "NoSuchKey"
	case http.StatusConflict:
		return "ConditionalRequestConflict"
	case http.StatusPreconditionFailed:
		return "PreconditionFailed"
	case http.StatusServiceUnavailable:
		return "SlowDown"
	}
	return "InternalError"
}

// lost is a response without a reader.
type lost struct{ header http.Header }

func (l lost) Header() http.Header         { return l.header }
func (l lost) Write(b []byte) (int, error) { return len(b), nil }
func (l lost) WriteHeader(int)             {}
