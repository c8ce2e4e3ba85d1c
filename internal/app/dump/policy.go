package dump

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
)

const (
	// policyReadTimeout is how long to wait for the other stores after one store has returned the backup policy.
	policyReadTimeout = 3 * time.Second
	// policyWriteTimeout bounds the writing of the policy, which delays the first backup.
	policyWriteTimeout = 10 * time.Second
)

// policyStores reads and writes the backup policy in the configured stores, and in the stores that the policy adds. It is not safe for
// concurrent use.
type policyStores struct {
	cfg         config.Dump
	configured  snapshot.ConfiguredPolicy
	keys        hostKeys
	keysChanged time.Time                       // what ownKeysChanged said when keys were read
	open        map[string]object.Store         // by URL, without object lock
	found       map[string]snapshot.FoundPolicy // by URL, the result of the latest read
	// followed is the latest backup policy that was final rather than provisional, or nil if there was none yet.
	followed *snapshot.Policy
}

// newPolicyStores opens the backup stores in cfg, for reading and writing the backup policy.
func newPolicyStores(ctx context.Context, cfg config.Dump) (*policyStores, error) {
	p := &policyStores{cfg: cfg, open: map[string]object.Store{},
		configured: snapshot.ConfiguredPolicy{Retention: snapshot.PartialRetention(cfg.Retention), Recipients: cfg.Encryption.Recipients,
			Plain: cfg.Encryption.Plain}}
	takesBases := cfg.Base.Every > 0 && cfg.Base.Dir != ""
	switch keep := cfg.Base.Keep; {
	case keep != nil && (takesBases || *keep > 0):
		p.configured.Bases = keep
	case takesBases:
		p.configured.FirstBases = config.DefaultBaseKeep
	}
	var failures []error
	for _, s := range cfg.Stores {
		store := snapshot.PolicyStore{Name: s.Name, URL: s.URL, Lock: snapshot.ObjectLock(s.ObjectLock)}
		p.configured.Stores = append(p.configured.Stores, store)
		if _, err := p.openStore(ctx, store); err != nil {
			failures = append(failures, err)
		}
	}
	if len(failures) > 0 && len(p.open) == 0 {
		return nil, errors.Join(failures...)
	}
	return p, p.readKeys()
}

// readKeys reads the host's private keys. After an error it keeps those that it had.
func (p *policyStores) readKeys() error {
	p.keysChanged = ownKeysChanged(p.cfg)
	keys, err := readHostKeys(p.cfg)
	if err != nil {
		return err
	}
	p.keys = keys
	p.configured.OfIdentity = keys.configured.Recipients()
	p.configured.Held = keys.all().Recipients()
	return nil
}

// codec returns the codec that encrypts for these recipients. A host that has only the keys of earlier backups works as one without any.
// But an identity and recipients that dump.yaml names together must fit.
func (p *policyStores) codec(recipients []string) (*snapshot.Codec, error) {
	held, named := p.keys.all(), p.cfg.Encryption
	namesBoth := named.Identity != "" && slices.Equal(named.Recipients, recipients)
	if len(recipients) > 0 && !held.Opens(recipients...) && !namesBoth {
		held = nil
	}
	return newCodec(recipients, held)
}

// PolicyOf returns the backup policy (stores, retention, encryption) of a repository, and writes nothing. If cfg is not nil, the result is
// the policy that a dump service with that configuration would follow, and the repository gets its limit of bases.
func PolicyOf(ctx context.Context, repository *snapshot.Repository, cfg *config.Dump) (policy snapshot.Continuation, err error) {
	if cfg != nil {
		p, err := newPolicyStores(ctx, *cfg)
		if err != nil {
			return policy, err
		}
		policy = p.effectivePolicy(ctx, nil)
		repository.MaxBases = policy.Policy.MaxBases()
		return policy, ctx.Err()
	}
	found := map[string]snapshot.FoundPolicy{}
	policy.Unknown = "the stores do not record their retention"
	for _, p := range repository.Stores {
		stored, err := snapshot.ReadPolicy(ctx, p.Store, repository.Product)
		if err == nil {
			found[p.Name] = snapshot.FoundPolicy{Policy: &stored}
		} else if !errors.Is(err, object.ErrNotFound) {
			policy.Unknown, policy.Unread = fmt.Sprintf("the stored retention cannot be read (store %s: %v)", p.Name, err), true
		}
		if errors.Is(err, snapshot.ErrSlow) { // it was not asked, and its copy may keep more than the others
			return policy, ctx.Err()
		}
	}
	if stored := snapshot.MergePolicies(found, nil); stored != nil {
		policy.Policy = *stored
	}
	return policy, ctx.Err()
}

// effectivePolicy reads the backup policy in the stores, and combines it with the configured one. weaken lists the parts in which the
// configuration may override a stricter stored value.
func (p *policyStores) effectivePolicy(ctx context.Context, weaken []snapshot.PolicyPart) snapshot.Continuation {
	_ = p.readKeys() // a person may be editing a file
	configured := p.configured
	configured.Weaken = weaken
	p.found = p.readPolicies(ctx, configured.Stores)
	further := snapshot.ResolvePolicy(configured, p.found, p.followed, time.Now()).Policy.Stores[len(configured.Stores):]
	maps.Copy(p.found, p.readPolicies(ctx, further))
	stored := snapshot.MergePolicies(p.found, p.followed)
	if stored == nil || stored.Retention == nil {
		p.inferRetention(ctx)
	}
	limitsBases := configured.FirstBases > 0 || configured.Bases != nil && *configured.Bases > 0
	if (stored == nil || stored.Bases == nil) && limitsBases {
		p.countBases(ctx)
	}
	next := snapshot.ResolvePolicy(configured, p.found, p.followed, time.Now())
	if gainsKey(stored, next.Policy) && configured.NewKey == "" {
		p.findUsedKeys(ctx)
		next = snapshot.ResolvePolicy(configured, p.found, p.followed, time.Now())
	}
	if !next.Provisional {
		p.followed = &next.Policy
	}
	return next
}

// readPolicies reads the policy from all stores in parallel, and returns the results by URL. Before the first backup, it stops waiting
// early for a hanging store if the policy is known without it.
func (p *policyStores) readPolicies(ctx context.Context, stores []snapshot.PolicyStore) map[string]snapshot.FoundPolicy {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		url string
		snapshot.FoundPolicy
	}
	answers, found := make(chan answer, len(stores)), map[string]snapshot.FoundPolicy{}
	for _, s := range stores {
		found[s.URL] = snapshot.FoundPolicy{Err: fmt.Errorf("it does not answer in time: %w", object.ErrUnavailable)}
		if store, err := p.openStore(ctx, s); err != nil {
			answers <- answer{s.URL, snapshot.FoundPolicy{Err: err}}
		} else {
			go func() { answers <- answer{s.URL, snapshot.FindPolicy(ctx, store, p.cfg.Product)} }()
		}
	}
	patience := time.NewTimer(2 * storeTimeout)
	defer patience.Stop()
	hurry := p.followed == nil
	if hurry && snapshot.MergePolicies(p.found, nil) != nil {
		patience.Reset(storeTimeout / 3)
	}
	for range stores {
		select {
		case a := <-answers:
			a.Copied = a.Policy != nil && a.Policy.Here != "" && !object.SameStore(a.Policy.Here, a.url)
			found[a.url] = a.FoundPolicy
			if hurry && (a.Policy != nil || a.Newest != "" || a.Err == nil && a.url == stores[0].URL) {
				patience.Reset(policyReadTimeout)
			}
		case <-patience.C:
			return found
		case <-ctx.Done():
			return found
		}
	}
	return found
}

// inferRetention inspects existing backups for signs of the earlier retention, in stores that do not record it.
func (p *policyStores) inferRetention(ctx context.Context) {
	if p.configured.Retention != (snapshot.PartialRetention{}) {
		return
	}
	for address, f := range p.found {
		if f.Err != nil || f.Newest == "" {
			continue
		}
		codec, err := p.codec(nil)
		if err == nil {
			repository := &snapshot.Repository{Product: p.cfg.Product, Codec: codec}
			f.Outlived, err = repository.Outlived(ctx, snapshot.NamedStore{Store: p.open[address]})
		}
		f.Err = err
		p.found[address] = f
	}
}

// countBases finds out how many physical bases each store holds.
func (p *policyStores) countBases(ctx context.Context) {
	codec, err := p.codec(nil)
	if err != nil {
		return // no service starts then
	}
	for address, f := range p.found {
		if f.Err != nil || f.Newest == "" {
			continue
		}
		repository := &snapshot.Repository{Product: p.cfg.Product, Codec: codec}
		f.Bases, f.Uncounted = repository.CountBases(ctx, snapshot.NamedStore{Store: p.open[address]})
		p.found[address] = f
	}
}

// gainsKey reports whether next encrypts for a key that the stored policy of encrypted backups lacks.
func gainsKey(stored *snapshot.Policy, next snapshot.Policy) bool {
	isNew := func(key string) bool { return !slices.Contains(stored.Recipients, key) }
	return stored != nil && len(stored.Recipients) > 0 && slices.ContainsFunc(next.Recipients, isNew)
}

// findUsedKeys finds out for which keys the snapshots that this host can open are encrypted.
func (p *policyStores) findUsedKeys(ctx context.Context) {
	codec, err := p.codec(nil)
	if err != nil {
		return // no service starts then
	}
	for address, f := range p.found {
		if f.Err != nil || f.Newest == "" {
			continue
		}
		repository := &snapshot.Repository{Product: p.cfg.Product, Codec: codec}
		manifests, _ := repository.ListIn(ctx, snapshot.NamedStore{Store: p.open[address]}) // those that can be read tell enough
		for _, m := range manifests {
			f.Used = append(f.Used, m.Recipients...)
		}
		f.Used = slices.Compact(slices.Sorted(slices.Values(f.Used)))
		p.found[address] = f
	}
}

// write writes the policy to each reachable store whose copy differs. It returns how many stores have the policy now, and the errors of the
// others.
func (p *policyStores) write(ctx context.Context, policy snapshot.Policy) (have int, failed error) {
	if _, err := p.codec(policy.Recipients); err != nil {
		return 0, err // a mistyped recipient must not replace the stored ones
	}
	ctx, cancel := context.WithTimeout(ctx, policyWriteTimeout)
	defer cancel()
	errs := make([]error, len(policy.Stores))
	var writes sync.WaitGroup
	for i, s := range policy.Stores {
		here := policy
		here.Here = s.URL
		switch f := p.found[s.URL]; {
		case f.Policy != nil && f.Policy.Equal(here) && f.Policy.Here == here.Here && slices.Equal(f.Policy.Retired, here.Retired):
		case f.Err != nil && !errors.Is(f.Err, snapshot.ErrDamaged):
			errs[i] = f.Err
		case p.open[s.URL] == nil:
			errs[i] = errors.New("it was not asked yet")
		default:
			writes.Go(func() { errs[i] = snapshot.WritePolicy(ctx, p.open[s.URL], p.cfg.Product, here) })
		}
	}
	writes.Wait()
	for i, err := range errs {
		if err == nil {
			have++
		} else {
			failed = errors.Join(failed, fmt.Errorf("store %s: %w", policy.Stores[i].Name, err))
		}
	}
	return have, failed
}

// openStore opens a store for the policy objects, without object lock, and caches it.
func (p *policyStores) openStore(ctx context.Context, s snapshot.PolicyStore) (object.Store, error) {
	if p.open[s.URL] == nil {
		s.Lock = snapshot.ObjectLock{}
		opened, err := openStores(ctx, []config.DumpStore{p.storeConfig(s)}, 0)
		if err != nil {
			return nil, err
		}
		p.open[s.URL] = opened[0].Store
	}
	return p.open[s.URL], nil
}

// storeConfig returns the configuration for opening a store that the policy names. An unconfigured store gets the credentials of a
// configured store at the same S3 endpoint, or else the SDK's own.
func (p *policyStores) storeConfig(s snapshot.PolicyStore) config.DumpStore {
	store := config.DumpStore{Name: s.Name, URL: s.URL, ObjectLock: config.ObjectLock(s.Lock)}
	at := slices.IndexFunc(p.cfg.Stores, func(c config.DumpStore) bool { return c.Name == s.Name && c.URL == s.URL })
	if at < 0 {
		at = slices.IndexFunc(p.cfg.Stores, func(c config.DumpStore) bool { return endpointOf(c.URL) == endpointOf(s.URL) })
	}
	if at >= 0 {
		store.S3 = p.cfg.Stores[at].S3
	}
	return store
}

// endpointOf returns the scheme and the S3 endpoint of a store's URL.
func endpointOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	return u.Scheme + " " + u.Query().Get("endpoint")
}
