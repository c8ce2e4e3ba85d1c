// Package source gets the newest verified config for a web server: from the object stores, from the watchers, or from its cache. The
// package must not know what the config is used for.
package source

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
)

// Config holds the settings of a Source: the stores and watchers to ask, the trusted keys, the products and the cache.
type Config struct {
	// Stores are polled every Poll, and rarely while a watcher sends heartbeats. The keys are their names in logs and errors.
	Stores map[string]object.Store
	Poll   time.Duration
	// Endpoints returns the watchers' present base URLs. Client sends the requests, and ID names this web server in them.
	Endpoints func() []string
	Client    *http.Client
	ID        string
	// Trust reads the public keys. It is called for every config, so that a new key needs no restart.
	Trust func() (publish.Trust, error)
	// Products limits the config to the named products; empty means all. AllowEmpty accepts a config that has lost all its products.
	Products   []string
	AllowEmpty bool
	// CacheDir keeps the last good config for the next start; empty means no cache.
	CacheDir string
	// Forbidden, if set, is called when a watcher refuses the certificate.
	Forbidden func()
}

// Source fetches the signed config that names each product's master and replicas. It holds the newest, and signals when it changes.
type Source struct {
	cfg    Config
	logger hclog.Logger

	whole atomic.Bool // true after a delta could not be decoded: only full configs are requested

	mu      sync.Mutex
	trust   publish.Trust
	head    *publish.Head
	taken   time.Time     // when head was accepted
	changed chan struct{} // closed when head changes
	refused error         // why the latest config was refused; nil once a config is accepted
	// heartbeat is when the last heartbeat of a watcher arrived. It is zero before the first.
	heartbeat time.Time
}

// CacheDelay is how long a new config waits before it is saved to the cache file, so that the web server's own files are written first.
const CacheDelay = 500 * time.Millisecond

// refreshTimeout limits one call of Refresh, for all stores and watchers together.
const refreshTimeout = 10 * time.Second

// New returns a Source with its keys and cached config loaded. It contacts no store or watcher; Run and Refresh do.
func New(cfg Config, logger hclog.Logger) (*Source, error) {
	trust, err := cfg.Trust()
	if err != nil {
		return nil, err
	}
	if cfg.CacheDir != "" {
		if err := os.MkdirAll(cfg.CacheDir, 0o755); err != nil {
			return nil, fmt.Errorf("cacheDir: %w", err)
		}
	}
	s := &Source{cfg: cfg, trust: trust, logger: logger, changed: make(chan struct{})}
	s.loadCache()
	return s, nil
}

// cachePath returns the path of the cache file. Each list of products has its own file, so a changed list starts without a cache.
func (s *Source) cachePath() string {
	name := "config.json"
	if len(s.cfg.Products) > 0 {
		sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(s.cfg.Products)), "\x00")))
		name = fmt.Sprintf("config-%x.json", sum[:6])
	}
	return filepath.Join(s.cfg.CacheDir, name)
}

// Head returns the newest verified config, or nil if there is none yet.
func (s *Source) Head() *publish.Head {
	head, _ := s.current()
	return head
}

// Next waits until the newest config differs from after, which may be nil, and returns it. It fails only when ctx ends.
func (s *Source) Next(ctx context.Context, after *publish.Head) (*publish.Head, error) {
	for {
		if err := ctx.Err(); err != nil {
			return after, err
		}
		head, changed := s.current()
		if head != nil && head != after {
			return head, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Run polls all stores and watchers, and keeps the cache up to date, until ctx ends.
func (s *Source) Run(ctx context.Context) {
	defer s.cfg.Client.CloseIdleConnections()
	var wg sync.WaitGroup
	kept := s.Head() // comes from the cache
	wg.Go(func() { kept = s.updateCache(ctx, kept) })
	for name, store := range s.cfg.Stores {
		wg.Go(func() { s.pollStore(ctx, name, store) })
	}
	s.ForEachEndpoint(ctx, s.pollEndpoint)
	wg.Wait()
	if s.Head() != kept { // it came just before the end
		s.saveCache()
	}
}

// ForEachEndpoint runs poll for each watcher, also for those that are added later, until ctx ends. The context of poll ends too when its
// watcher is removed.
func (s *Source) ForEachEndpoint(ctx context.Context, poll func(ctx context.Context, endpoint string)) {
	var wg sync.WaitGroup
	polled := map[string]context.CancelFunc{}
	for running := true; running; running = retry.Sleep(ctx, s.cfg.Poll) {
		present := s.Endpoints()
		for _, endpoint := range present {
			if polled[endpoint] == nil {
				one, stop := context.WithCancel(ctx)
				polled[endpoint] = stop
				wg.Go(func() { poll(one, endpoint) })
			}
		}
		for endpoint, stop := range polled {
			if !slices.Contains(present, endpoint) {
				stop()
				delete(polled, endpoint)
			}
		}
	}
	wg.Wait()
}

// Endpoints returns the watchers' present base URLs.
func (s *Source) Endpoints() []string { return s.cfg.Endpoints() }

// updateCache saves the newest config to the cache file, CacheDelay after each change, until ctx ends. kept and the result are the config
// in the file.
func (s *Source) updateCache(ctx context.Context, kept *publish.Head) *publish.Head {
	for {
		next, err := s.Next(ctx, kept)
		if err != nil || !retry.Sleep(ctx, CacheDelay) {
			return kept
		}
		s.saveCache()
		kept = next
	}
}

// Refresh asks every store and watcher once, in parallel, and updates the cache. It fails only if none gave a usable answer.
func (s *Source) Refresh(ctx context.Context) error {
	defer s.cfg.Client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	asks := map[string]func() error{}
	for name, store := range s.cfg.Stores {
		asks[name] = func() error {
			o, err := (&storeReader{store: store, products: s.cfg.Products}).getIfChanged(ctx, "")
			if err != nil {
				return err
			}
			return s.offer(o.Body, name)
		}
	}
	defer s.saveCache()
	for _, endpoint := range s.Endpoints() {
		asks[endpoint] = func() error {
			body, err := s.fetch(ctx, endpoint, nil, 0)
			if err != nil || body == nil {
				return err
			}
			return s.offer(body, endpoint)
		}
	}
	type answer struct {
		source string
		err    error
	}
	answers := make(chan answer, len(asks))
	for source, ask := range asks {
		go func() { answers <- answer{source, ask()} }()
	}
	usable := false
	var failed []error
	for range asks {
		a := <-answers
		if a.err == nil || errors.Is(a.err, publish.ErrOld) {
			usable = true
			continue
		}
		failed = append(failed, fmt.Errorf("%s: %w", a.source, a.err))
	}
	if !usable {
		return errors.Join(failed...)
	}
	for _, err := range failed {
		s.logger.Warn("config source failing", "error", err)
	}
	return nil
}

// current returns the newest config, and a channel that is closed when it is replaced.
func (s *Source) current() (*publish.Head, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head, s.changed
}

// verify checks a config's signature and parses it. It rereads the public keys each time, and keeps the previous ones if that fails.
func (s *Source) verify(body []byte) (*publish.Head, error) {
	now, err := s.cfg.Trust()
	s.mu.Lock()
	if err == nil {
		s.trust = now
	}
	trust := s.trust
	s.mu.Unlock()
	if err != nil {
		s.logger.Warn("public keys not read, those of before count", "error", err)
	}
	return trust.Verify(body)
}

// NonePublished builds the error that says that no config is published yet for this web server's products. It checks nothing.
func (s *Source) NonePublished() error {
	if len(s.cfg.Products) == 0 {
		return errors.New("the watchers have published nothing yet")
	}
	return fmt.Errorf("%w: %s; \"failoverd status\" lists the products, and \"products\" in follow.yaml names those of this web server",
		errNonePublished, strings.Join(s.cfg.Products, ", "))
}

// errNonePublished means that the published config has none of this web server's products.
var errNonePublished = errors.New("nothing is published for")

// errEmptied means that a new config was refused because it has no products left.
var errEmptied = errors.New("it names no product any more, so the last config stays; if all products were removed on purpose, " +
	"set allowEmpty: true")

// offer verifies the config in body, and makes it the current one if it is newer. source names the store or watcher for the log.
// It returns publish.ErrOld if the config is not newer, which is normal. Any other error means that the config was refused.
func (s *Source) offer(body []byte, source string) error {
	if s.justAccepted(body) {
		return publish.ErrOld
	}
	head, err := s.verify(body)
	head = head.Only(s.cfg.Products)
	s.mu.Lock()
	if err == nil && s.head == nil && len(s.cfg.Products) > 0 && len(head.Document.Products) == 0 {
		err = s.NonePublished()
	}
	if err == nil && s.head != nil {
		err = head.Document.Supersedes(s.head.Document)
		if err == nil && len(head.Document.Products) == 0 && len(s.head.Document.Products) > 0 && !s.cfg.AllowEmpty {
			err = errEmptied
		}
	}
	if err != nil {
		if !errors.Is(err, publish.ErrOld) {
			s.refused = err
		}
		s.mu.Unlock()
		return err
	}
	s.head, s.taken, s.refused = head, time.Now(), nil
	close(s.changed)
	s.changed = make(chan struct{})
	s.mu.Unlock()
	s.logger.Info("config received", "version", head.Document.Version, "source", source)
	return nil
}

// justAccepted reports whether body is the current config and was accepted less than CacheDelay ago. The caller then skips the signature
// check.
func (s *Source) justAccepted(body []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.head != nil && time.Since(s.taken) < CacheDelay && bytes.Equal(body, s.head.Bytes)
}

// Refusal returns why the last config was refused. It returns "" if none was refused, or if one was accepted since.
func (s *Source) Refusal() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused == nil {
		return ""
	}
	return s.refused.Error()
}

// saveCache writes the newest config to the cache. A failure is only logged.
func (s *Source) saveCache() {
	head := s.Head()
	if s.cfg.CacheDir == "" || head == nil {
		return
	}
	err := renameio.WriteFile(s.cachePath(), head.Bytes, 0o644, renameio.WithTempDir(s.cfg.CacheDir))
	if err != nil {
		s.logger.Warn("config not saved to the cache", "error", err)
	}
}

// loadCache makes the cached config the current one, if it exists and its signature is valid. A failure is only logged.
func (s *Source) loadCache() {
	if s.cfg.CacheDir == "" {
		return
	}
	body, err := os.ReadFile(s.cachePath())
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	if err == nil {
		s.head, err = s.trust.Verify(body)
		s.head = s.head.Only(s.cfg.Products)
	}
	if err != nil {
		s.logger.Warn("cached config not usable", "error", err)
	}
}

// sourceHealth tracks the failures of one store or watcher, and the backoff before its next request.
type sourceHealth struct {
	logger  hclog.Logger
	source  string
	refused error  // why the last config from this source was refused, or nil
	failing string // the warning that was logged last; empty while the source works
	backoff time.Duration
}

// maxBackoff limits the backoff for a failing store or watcher.
const maxBackoff = 10 * time.Second

// record notes a request's outcome and returns the jittered pause before the next: interval after a success, a backoff after a failure.
func (h *sourceHealth) record(err error, interval time.Duration) (pause time.Duration) {
	h.refused = nil
	if err == nil || errors.Is(err, publish.ErrOld) {
		if h.failing != "" {
			h.logger.Info("config source recovered", "source", h.source)
		}
		h.failing, h.backoff = "", 0
		return retry.Jitter(interval)
	}
	kind := "config source failing"
	if errors.Is(err, publish.ErrUnverified) || errors.Is(err, publish.ErrMalformed) || errors.Is(err, publish.ErrEpochBehind) ||
		errors.Is(err, errEmptied) || errors.Is(err, errNonePublished) {
		kind, h.refused = "config refused", err
	}
	if h.failing != kind {
		h.failing = kind
		h.logger.Warn(kind, "source", h.source, "error", err)
	}
	h.backoff = retry.Backoff{First: max(interval, 100*time.Millisecond), Max: maxBackoff}.Next(h.backoff)
	return retry.Jitter(h.backoff)
}

// Client returns the HTTP client for the watchers, so that this web server's status reports can reuse its connections.
func (s *Source) Client() *http.Client { return s.cfg.Client }
