package publish

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/object"
)

const (
	// HeadKey is the object key of the current published config.
	HeadKey = "config.json"
	// HistoryPrefix is the key prefix of the immutable copies of all versions.
	HistoryPrefix = "history/"
)

// HistoryKey returns the object key of a config's immutable copy in the store's history.
func HistoryKey(h *Head) string {
	short := strings.TrimPrefix(h.Hash, "sha256:")[:16]
	return fmt.Sprintf("%s%012d-%s.json", HistoryPrefix, h.Document.Version, short)
}

// Options configures a Publisher. The zero value announces nothing and trusts only the publisher's own key.
type Options struct {
	// Trust has further public keys whose configs may be replaced, such as the old key during a rotation.
	Trust Trust
	// Announce is called with each config that becomes the publisher's newest, whether rendered here or found in the store, before the config
	// is stored or returned. The leader commits its version to the replicated state and then serves it; a deposed leader fails here. After an
	// error the config is not used. Announce must not call the Publisher.
	Announce func(context.Context, *Head) error
	// Now is time.Now unless a test says otherwise.
	Now func() time.Time
	// ReadTimeout limits a read of the store's current config, and so how long a hanging store can delay a promotion. Default 1 s.
	ReadTimeout time.Duration
	// Elsewhere are the mirror stores that the configs are copied to. They are read while no config is known yet, because the first config
	// must supersede any that followers may have read from them.
	Elsewhere []object.Store
}

// Publisher renders, signs and stores the published config. It is safe for concurrent use. Announcements are serialized, and so are calls
// to the store, but a hanging store blocks no announcement.
type Publisher struct {
	store object.Store
	key   PrivateKey
	trust Trust
	opts  Options

	newest  atomic.Pointer[Head]
	storing *semaphore.Weighted // the lock for calls to the store
	known   *semaphore.Weighted // the lock for backlog, also held during Announce; taken after storing
	backlog backlog
}

const (
	defaultReadTimeout = time.Second
	// maxAttempts limits the retries after a lost race for the store. Each lost race is another publisher's success.
	maxAttempts = 50
)

// NewPublisher returns a Publisher. Nothing is read or written yet.
func NewPublisher(store object.Store, key PrivateKey, options Options) *Publisher {
	if options.Announce == nil {
		options.Announce = func(context.Context, *Head) error { return nil }
	}
	if options.Now == nil {
		options.Now = time.Now
	}
	if options.ReadTimeout <= 0 {
		options.ReadTimeout = defaultReadTimeout
	}
	trust := options.Trust
	if key.key != nil {
		trust = append(Trust{key.Public()}, trust...)
	}
	return &Publisher{
		store: store, key: key, trust: trust, opts: options,
		storing: semaphore.NewWeighted(1), known: semaphore.NewWeighted(1),
	}
}

// Result describes the newest config after a call of Announce or Publish.
type Result struct {
	Version uint64
	Hash    string
	ETag    string // the ETag of the config in the store; empty unless Stored
	Bytes   []byte // exactly what is served and stored
	Changed bool   // true if a new config was rendered
	Stored  bool   // true if this is the store's current config
}

// Announce renders the config for the request in, on top of all earlier requests, and passes it to Options.Announce if it is new. It does
// not wait for the stores, except once for at most ReadTimeout when no document is known yet. A store that is unreachable, refuses or has
// invalid data stops nothing: Publish reports that and stores the document later. Errors: ErrEpochBehind, and that of Options.Announce.
func (p *Publisher) Announce(ctx context.Context, in Input) (Result, error) {
	if p.newest.Load() == nil && in.Last == nil {
		elsewhere := p.readOtherStores(ctx)
		if err := p.readInitial(ctx, in); err != nil {
			return Result{}, err
		}
		for range p.opts.Elsewhere {
			if head := <-elsewhere; head != nil && in.checkEpochs(head) == nil {
				p.supersede(head)
			}
		}
	}
	return p.render(ctx, in)
}

// Publish announces the document for in, as Announce does, and stores it as the head (the store's current config). When the head is up to
// date already, nothing is written. A document is written to the history, then becomes the head if no other replaced that meanwhile. After
// a conflict or a lost reply the head is read again.
//
// Errors: ErrEpochBehind when a published epoch is higher than in's; ErrUnverified or ErrMalformed when the head in the
// store cannot be read, which is never overwritten; object.ErrUnavailable when the store cannot be reached, with a
// Result that has the announced document: call Publish again later and those bytes are stored.
func (p *Publisher) Publish(ctx context.Context, in Input) (Result, error) {
	announced, err := p.Announce(ctx, in)
	if err != nil {
		return announced, err
	}
	if err := p.storing.Acquire(ctx, 1); err != nil {
		return announced, fmt.Errorf("publish version %d: wait for the store: %w: %w",
			announced.Version, object.ErrUnavailable, err)
	}
	defer p.storing.Release(1)
	result, err := p.storeNewest(ctx)
	if result.Version == 0 { // nothing newer became of it
		result = announced
	}
	result.Changed = result.Changed || announced.Changed
	if err != nil {
		if IsUnavailable(err) && !errors.Is(err, object.ErrUnavailable) {
			err = fmt.Errorf("%w: %w", object.ErrUnavailable, err)
		}
		return result, fmt.Errorf("publish version %d: %w", result.Version, err)
	}
	return result, nil
}

// storeNewest renders and stores the newest config, which may include later requests of other callers. It retries after a conflict or a
// lost reply.
func (p *Publisher) storeNewest(ctx context.Context) (result Result, err error) {
	for attempt := range maxAttempts {
		if readErr := p.readUnlessKnown(ctx); readErr != nil {
			return result, errors.Join(readErr, err)
		}
		next, renderErr := p.render(ctx, Input{})
		if renderErr != nil {
			return result, renderErr
		}
		next.Changed = next.Changed || result.Changed
		if result = next; result.Stored {
			return result, nil
		}
		var now *storedConfig
		if now, err = p.put(ctx); err == nil {
			return Result{
				Version: now.head.Document.Version, Hash: now.head.Hash, ETag: now.etag, Bytes: now.head.Bytes,
				Changed: result.Changed, Stored: true,
			}, nil
		}
		if !errors.Is(err, object.ErrConflict) && !IsUnavailable(err) {
			return result, err
		}
		if pauseErr := sleepBackoff(ctx, attempt); pauseErr != nil {
			return result, errors.Join(pauseErr, err)
		}
	}
	return result, fmt.Errorf("gave up after %d attempts: %w", maxAttempts, err)
}

// Read reads the store's head (its current config) and returns the newest known document. That may be one that is not stored yet, or nil if
// there is none. A watcher that does not lead calls it from time to time, so that it can publish at once when it becomes the leader. The
// leader calls it too, to notice that an older head was put back. It fails if the store is unavailable or its head is not acceptable, and
// then still returns the newest known document.
func (p *Publisher) Read(ctx context.Context) (*Head, error) {
	if err := p.storing.Acquire(ctx, 1); err != nil {
		return p.Head(), fmt.Errorf("read the published config: wait for the store: %w", err)
	}
	defer p.storing.Release(1)
	err := p.read(ctx)
	return p.Head(), err
}

// Supersede makes the next config supersede head, which was found in a mirror store, so that this store's followers accept it. The error
// wraps ErrEpochBehind if head has a higher epoch for a product: it is then from another installation.
func (p *Publisher) Supersede(head *Head) error {
	if err := p.copyBacklog().asked.checkEpochs(head); err != nil {
		return fmt.Errorf("%s is not of these watchers: %w", HeadKey, err)
	}
	p.supersede(head)
	return nil
}

// supersede makes the next config supersede head, without checking the epochs.
func (p *Publisher) supersede(head *Head) {
	_ = p.known.Acquire(context.Background(), 1)
	defer p.known.Release(1)
	p.backlog.supersede(head)
}

// Head returns the newest known config, whether it is stored or not, or nil.
func (p *Publisher) Head() *Head { return p.newest.Load() }

// Resign discards what was announced but never stored. A watcher calls it when it loses the leadership, so that no stale input is
// published in a later term: the replicated state then supplies all input.
func (p *Publisher) Resign() {
	_ = p.known.Acquire(context.Background(), 1)
	defer p.known.Release(1)
	p.backlog.resign()
}

// render builds and signs the config for in, and announces it (has the leader commit and serve it) if it is new.
func (p *Publisher) render(ctx context.Context, in Input) (Result, error) {
	if err := p.known.Acquire(ctx, 1); err != nil {
		return Result{}, fmt.Errorf("wait for another announcement: %w", err)
	}
	defer p.known.Release(1)
	b := &p.backlog
	if b.adoptIfNewer(in.Last) {
		p.newest.Store(in.Last)
	}
	want := b.merged(in)
	head, err := b.next(want, p.key, p.opts.Now())
	if err != nil {
		return Result{}, err
	}
	changed := b.newest == nil || head.Hash != b.newest.Hash
	if changed {
		if err := p.announce(ctx, head); err != nil {
			return Result{}, err
		}
		b.add(head)
	}
	b.want = want
	if len(in.Products) > 0 {
		b.asked = in
	}
	result := Result{Version: head.Document.Version, Hash: head.Hash, Bytes: head.Bytes, Changed: changed}
	if b.isStored(head) {
		result.ETag, result.Stored = b.stored.etag, true
	}
	return result, nil
}

// announce passes head to Options.Announce, where the leader commits and serves it, and then makes it the newest config.
func (p *Publisher) announce(ctx context.Context, head *Head) error {
	if err := p.opts.Announce(ctx, head); err != nil {
		return fmt.Errorf("announce version %d: %w", head.Document.Version, err)
	}
	p.newest.Store(head)
	return nil
}

// readInitial reads the store's current config before the first config is served, waiting at most ReadTimeout. It ignores store errors, and
// returns only those of ctx and Options.Announce.
func (p *Publisher) readInitial(ctx context.Context, in Input) error {
	soon, cancel := context.WithTimeout(ctx, p.opts.ReadTimeout)
	defer cancel()
	if err := p.storing.Acquire(soon, 1); err != nil {
		return ctx.Err()
	}
	defer p.storing.Release(1)
	if p.newest.Load() != nil || p.copyBacklog().stored != nil {
		return nil // another publisher was first
	}
	found, err := p.fetchHead(soon)
	if err != nil {
		return ctx.Err()
	}
	if in.checkEpochs(found.head) != nil {
		return nil // Publish tells of it
	}
	return p.adoptStored(ctx, found)
}

// readOtherStores reads all mirror stores in parallel. The channel gets each store's current config, or nil if that is not known within
// ReadTimeout.
func (p *Publisher) readOtherStores(ctx context.Context) <-chan *Head {
	found := make(chan *Head, len(p.opts.Elsewhere))
	for _, store := range p.opts.Elsewhere {
		go func() {
			soon, cancel := context.WithTimeout(ctx, p.opts.ReadTimeout)
			defer cancel()
			s, err := readHead(soon, store, p.trust, "")
			if err != nil {
				s = &storedConfig{} // its Mirror tells of it
			}
			found <- s.head
		}()
	}
	return found
}

// readUnlessKnown reads the store's current config, unless an earlier read is still valid.
func (p *Publisher) readUnlessKnown(ctx context.Context) error {
	if p.copyBacklog().stored != nil {
		return nil
	}
	return p.read(ctx)
}

// read fetches the store's current config, and announces it (has the leader commit and serve it) if it is the newest config. The caller
// holds p.storing.
func (p *Publisher) read(ctx context.Context) error {
	found, err := p.fetchHead(ctx)
	switch {
	case errors.Is(err, object.ErrNotModified):
		return nil
	case err != nil:
		_ = p.known.Acquire(context.WithoutCancel(ctx), 1)
		defer p.known.Release(1)
		p.backlog.stored = nil // or Publish would go on to say that all is well there
		return err
	}
	return p.adoptStored(ctx, found)
}

// fetchHead reads the store's current config within ReadTimeout. It returns object.ErrNotModified if that config is unchanged.
func (p *Publisher) fetchHead(ctx context.Context) (*storedConfig, error) {
	etag := ""
	if s := p.copyBacklog().stored; s != nil {
		etag = s.etag
	}
	getCtx, cancel := context.WithTimeout(ctx, p.opts.ReadTimeout)
	defer cancel()
	found, err := readHead(getCtx, p.store, p.trust, etag)
	if err != nil && ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("read the published config: no answer in %s: %w", p.opts.ReadTimeout, object.ErrUnavailable)
	}
	return found, err
}

// readHead reads and verifies a store's current config. It returns object.ErrNotModified if its ETag is still etag. With ErrUnverified or
// ErrMalformed it also returns the untrusted bytes.
func readHead(ctx context.Context, store object.Store, trust Trust, etag string) (*storedConfig, error) {
	o, err := store.GetIfChanged(ctx, HeadKey, etag)
	switch {
	case errors.Is(err, object.ErrNotFound):
		return &storedConfig{}, nil
	case err != nil:
		return nil, fmt.Errorf("read the published config: %w", err)
	}
	head, err := trust.Verify(o.Body)
	if err != nil {
		return &storedConfig{etag: o.ETag, untrusted: o.Body},
			fmt.Errorf("%s in the store is left as it is: %w; to repair it, trust the key it was signed with, "+
				"or put the last good object of %s in its place, or delete it", HeadKey, err, HistoryPrefix)
	}
	return &storedConfig{head: head, etag: o.ETag}, nil
}

// adoptStored records s as the store's current config, and announces it (has the leader commit and serve it) if it is the newest. It
// rejects a config from another installation.
func (p *Publisher) adoptStored(ctx context.Context, s *storedConfig) error {
	_ = p.known.Acquire(context.WithoutCancel(ctx), 1) // or what was read would be lost
	defer p.known.Release(1)
	b := &p.backlog
	if err := b.asked.checkEpochs(s.head); err != nil {
		b.stored = nil
		return fmt.Errorf("%s in the store is left as it is, for it is not of these watchers: %w", HeadKey, err)
	}
	newest := b.newest
	if s.head != nil && (newest == nil || s.head.Document.Supersedes(newest.Document) == nil) {
		if err := p.announce(ctx, s.head); err != nil {
			return err
		}
		newest = s.head
	}
	b.setStored(s) // compares with our own newest document, whatever another publisher stored
	b.newest = newest
	return nil
}

// put writes the unstored configs to the store's history, then the newest as its current config. The history goes first, because a current
// config without its copy could never be proved. After a failure the store's current config counts as unknown.
func (p *Publisher) put(ctx context.Context) (*storedConfig, error) {
	b := p.copyBacklog()
	after, err := p.putNewest(ctx, b)
	_ = p.known.Acquire(context.WithoutCancel(ctx), 1)
	defer p.known.Release(1)
	if err != nil {
		p.backlog.stored = nil
		return nil, err
	}
	p.backlog.setStored(after)
	return after, nil
}

// putNewest writes b's unstored configs to the store's history, then the newest as the current config, unless another publisher has
// replaced the current config since the last read.
func (p *Publisher) putNewest(ctx context.Context, b backlog) (*storedConfig, error) {
	history := b.unstored
	if len(history) == 0 || history[len(history)-1].Hash != b.newest.Hash {
		history = []*Head{b.newest} // it was stored once and has gone
	}
	for _, h := range history {
		if err := putHistory(ctx, p.store, h); err != nil {
			return nil, err
		}
	}
	cond := object.IfAbsent
	if b.stored.head != nil {
		cond = object.IfMatch(b.stored.etag)
	}
	etag, err := p.store.Put(ctx, HeadKey, b.newest.Bytes, cond)
	if err != nil {
		return nil, err
	}
	return &storedConfig{head: b.newest, etag: etag}, nil
}

// putHistory writes a config's immutable copy to the store's history. An identical existing copy is no error.
func putHistory(ctx context.Context, store object.Store, h *Head) error {
	key := HistoryKey(h)
	_, err := store.Put(ctx, key, h.Bytes, object.IfAbsent)
	if !errors.Is(err, object.ErrConflict) {
		return err
	}
	o, err := store.Get(ctx, key)
	if err != nil {
		return err
	}
	if !bytes.Equal(o.Body, h.Bytes) {
		return fmt.Errorf("%s in the store is not what its name says; move it away", key)
	}
	return nil
}

// copyBacklog returns a shallow copy of the backlog. That is safe, because what it points to is replaced, never modified.
func (p *Publisher) copyBacklog() backlog {
	_ = p.known.Acquire(context.Background(), 1) // only Announce holds it for long, bounded by its own context
	defer p.known.Release(1)
	return p.backlog
}

// IsUnavailable reports whether err is a store outage or a timeout, which a retry may cure, and not a refusal.
func IsUnavailable(err error) bool {
	return errors.Is(err, object.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded)
}

// sleepBackoff sleeps for a random time before a retry: up to 5 ms after the first attempt, growing to 200 ms.
func sleepBackoff(ctx context.Context, attempt int) error {
	limit := retry.Backoff{First: 5 * time.Millisecond, Max: 200 * time.Millisecond}.After(attempt + 1)
	retry.Sleep(ctx, rand.N(limit))
	return ctx.Err()
}
