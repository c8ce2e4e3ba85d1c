package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// PolicyPart is a part of a Policy that an operator can weaken, such as retention or encryption.
type PolicyPart string

// The parts of a policy, as the command line names them.
const (
	PartRetention  PolicyPart = "retention"
	PartEncryption PolicyPart = "encryption"
	PartObjectLock PolicyPart = "object-lock"
	PartStores     PolicyPart = "stores"
)

// PolicyParts lists every PolicyPart.
var PolicyParts = []PolicyPart{PartRetention, PartEncryption, PartObjectLock, PartStores}

// weakenCommand returns the quoted command that weakens a part of the policy, for messages.
func weakenCommand(part PolicyPart) string {
	return fmt.Sprintf("%q", "failoverd backup run --weaken "+part)
}

// ConfiguredPolicy is the backup policy in a dump service's configuration. Values that it omits come from the stored policy.
type ConfiguredPolicy struct {
	Retention PartialRetention
	// Bases is as in Policy. It is nil if the configuration has none. FirstBases is then the limit for stores that have neither a limit nor a
	// base yet, or 0 if the service takes no bases.
	Bases      *int
	FirstBases int
	// Recipients are the configured public keys. OfIdentity are the public keys derived from the configured private keys.
	Recipients, OfIdentity []string
	// Held are the public keys of all private keys that the host has, the newest last. NewKey, if set, replaces all recipients.
	Held   []string
	NewKey string
	// Plain chooses backups in clear, unless they are encrypted already. Encrypt takes a stored choice of that kind back.
	Plain, Encrypt bool
	Stores         []PolicyStore
	// Weaken lists the parts in which the configuration applies even if it is weaker than the stored policy.
	Weaken []PolicyPart
}

// Continuation is the backup policy in force after the configuration is merged with the stored policy, and the resulting warnings.
type Continuation struct {
	Policy Policy
	// Weaker has a message for each configured value that is ignored as too weak. Unknown is the reason why the retention is not known.
	Weaker  []string
	Unknown string
	// Warnings has a message for each matter that an operator should decide.
	Warnings []string
	// Unread is true if the retention is not known because a store or its policy cannot be read.
	Unread bool
	// Halt, if not nil, forbids new backups: they would be in clear, and nobody has chosen that, or for a retired key.
	Halt error
	// Provisional is true if the policy must not be stored, because it would hide a stored policy that cannot be read now.
	Provisional bool
}

// ResolvePolicy merges the configured backup policy with the stored one. found is keyed by store URL, and includes all configured
// stores. last is the policy that this process has followed so far, or nil.
func ResolvePolicy(c ConfiguredPolicy, found map[string]FoundPolicy, last *Policy, now time.Time) Continuation {
	k := policyResolver{ConfiguredPolicy: c, found: found, stored: MergePolicies(found, last)}
	var was Policy
	if k.stored != nil {
		was = *k.stored
	}
	k.Policy = Policy{Changed: was.Changed, Weakened: was.Weakened}
	k.resolveStores(was)
	k.resolveRetention(was)
	k.resolveBases(was.Bases)
	k.resolveEncryption(was)
	// Each time is later than the stored one, whatever this machine's clock says.
	if len(c.Weaken) > 0 {
		k.Policy.Weakened = slices.MaxFunc([]time.Time{now.UTC(), was.Weakened.Add(time.Second)}, time.Time.Compare)
	}
	if !k.Policy.Equal(was) {
		k.Policy.Changed = slices.MaxFunc([]time.Time{now.UTC(), was.Changed.Add(time.Second)}, time.Time.Compare)
	}
	if k.stored == nil && !slices.ContainsFunc(c.Stores, func(s PolicyStore) bool { return found[s.URL].wasReachable() }) {
		k.Halt = fmt.Errorf("read the backups' policy: %w", k.readErrors())
	}
	k.Provisional = k.Halt != nil || k.stored == nil && len(c.Weaken) == 0 && errors.Is(k.readErrors(), ErrDamaged)
	return k.Continuation
}

// wasReachable reports whether the store could be read, even if its policy is damaged.
func (f FoundPolicy) wasReachable() bool { return f.Err == nil || errors.Is(f.Err, ErrDamaged) }

// ErrUnencrypted stops backups when no encryption is configured, and nobody has chosen backups in clear.
var ErrUnencrypted = errors.New("no unencrypted backup is written")

// HelpEncryptOrNot names the command for either choice.
const HelpEncryptOrNot = `"failoverd backup run --encrypt" makes a key and encrypts the backups. ` +
	`"failoverd backup run --weaken encryption" chooses backups in clear`

// policyResolver holds the state of one call of ResolvePolicy.
type policyResolver struct {
	ConfiguredPolicy
	Continuation
	found  map[string]FoundPolicy // what was read from each store, by URL
	stored *Policy                // nil if no copy can be read
}

// mayWeaken reports whether the operator allows this part of the stored policy to be weakened.
func (k *policyResolver) mayWeaken(part PolicyPart) bool { return slices.Contains(k.Weaken, part) }

// warnWeaker records that a configured value is ignored because the stored one is stronger.
func (k *policyResolver) warnWeaker(part PolicyPart, format string, args ...any) {
	k.Weaker = append(k.Weaker, fmt.Sprintf(format, args...)+". The stored value stays in force. "+weakenCommand(part)+" accepts the change")
}

// readErrors returns the errors of the configured stores whose policy is not known.
func (k *policyResolver) readErrors() (errs error) {
	for _, s := range k.Stores {
		if err := k.found[s.URL].Err; err != nil {
			errs = errors.Join(errs, fmt.Errorf("store %s: %w", s.Name, err))
		}
	}
	return errs
}

// resolveStores sets the policy's stores: the configured ones, each with the stronger object lock, then those of the stored policy (was)
// that the configuration omits. Stores known only from a copied or moved store stay unconfirmed, because a copy looks like a move.
func (k *policyResolver) resolveStores(was Policy) {
	stores, left := slices.Clone(k.Stores), slices.Concat(was.Stores, was.Unconfirmed)
	matched := make([]bool, len(stores))
	for _, same := range []func(configured, stored PolicyStore) bool{
		func(c, s PolicyStore) bool { return c.URL == s.URL },
		func(c, s PolicyStore) bool { p := k.found[c.URL].Policy; return p != nil && p.Here == s.URL }, // it has another address now
		func(c, s PolicyStore) bool { return c.Name == s.Name },                                        // a person has replaced it
	} {
		for i, c := range stores {
			if at := slices.IndexFunc(left, func(s PolicyStore) bool { return same(c, s) }); at >= 0 && !matched[i] {
				stores[i].Lock, matched[i] = k.resolveLock(c, left[at].Lock), true
				left = slices.Delete(left, at, at+1)
			}
		}
	}
	if !k.mayWeaken(PartStores) {
		copied := slices.ContainsFunc(k.Stores, func(s PolicyStore) bool { return k.found[s.URL].Copied })
		for _, s := range left {
			if copied || hasStore(was.Unconfirmed, s) {
				k.addUnconfirmed(s)
				continue
			}
			for slices.ContainsFunc(stores, func(other PolicyStore) bool { return other.Name == s.Name }) {
				s.Name += "-2"
			}
			stores = append(stores, s)
		}
	}
	k.Policy.Stores = stores
}

// addUnconfirmed lists a store as unconfirmed (it may belong to another installation), so that it gets no backups, and warns about it.
func (k *policyResolver) addUnconfirmed(s PolicyStore) {
	k.Policy.Unconfirmed = append(k.Policy.Unconfirmed, s)
	k.Warnings = append(k.Warnings, fmt.Sprintf("store %s (%s) gets no backups: only the policy of a copied or moved store names it. "+
		"If this host replaces the original dump host, add the store to dump.yaml. Otherwise, as in a rehearsal, %s gives it up",
		s.Name, s.URL, weakenCommand(PartStores)))
}

// hasStore reports whether one of stores has the URL of s.
func hasStore(stores []PolicyStore, s PolicyStore) bool {
	return slices.ContainsFunc(stores, func(other PolicyStore) bool { return other.URL == s.URL })
}

// resolveLock returns the stronger of a store's configured and stored object locks, unless the operator has weakened it.
func (k *policyResolver) resolveLock(s PolicyStore, stored ObjectLock) ObjectLock {
	if k.mayWeaken(PartObjectLock) {
		return s.Lock
	}
	if scheme := object.SchemeOf(s.URL); scheme != object.S3 {
		if stored != (ObjectLock{}) && scheme != object.Directory {
			k.Warnings = append(k.Warnings, fmt.Sprintf("store %s has no object lock any more (it had %s): failoverd has that only in S3",
				s.Name, stored))
		}
		return s.Lock
	}
	lock := s.Lock.stronger(stored)
	if s.Lock != (ObjectLock{}) && lock != s.Lock {
		k.warnWeaker(PartObjectLock, "objectLock of store %s is %s, and the stored policy has %s", s.Name, s.Lock, stored)
	}
	return lock
}

// resolveRetention sets the policy's retention. It is never shorter than that of the stored policy (was) unless the operator has weakened
// it.
func (k *policyResolver) resolveRetention(was Policy) {
	named := k.Retention != PartialRetention{}
	switch {
	case was.Retention != nil:
		wanted := k.Retention.Over(*was.Retention)
		if longer := wanted.Longer(*was.Retention); longer != wanted && !k.mayWeaken(PartRetention) {
			k.warnWeaker(PartRetention, "retention is %s, and the stored policy has %s", wanted, *was.Retention)
			wanted = longer
		}
		k.Policy.Retention = &wanted
	case k.mayWeaken(PartRetention):
		k.Policy.Retention = new(k.Retention.Over(DefaultRetention))
	case k.readErrors() != nil:
		k.Unread = true
		k.Unknown = fmt.Sprintf("the stored retention cannot be read (%s). If it is lost for good, %s stores the configured one",
			oneLine(k.readErrors()), weakenCommand(PartRetention))
	case !named && slices.ContainsFunc(k.Stores, func(s PolicyStore) bool { return k.found[s.URL].Outlived }):
		k.Unknown = "the stores do not record their retention, and hold older snapshots than the default keeps. Set retention in dump.yaml"
	default:
		k.Policy.Retention = new(k.Retention.Over(DefaultRetention))
	}
}

// resolveBases sets the policy's limit of physical bases. It is never below the stored one, or below the number of bases where none is
// stored, unless the operator has weakened the retention.
func (k *policyResolver) resolveBases(stored *int) {
	k.Policy.Bases = stored
	if k.Bases == nil {
		k.Policy.Bases = cmp.Or(stored, k.firstBases())
		return
	}
	limit := *k.Bases
	switch {
	case k.mayWeaken(PartRetention):
	case stored != nil:
		limit = moreBases(limit, *stored)
	default:
		for _, f := range k.found {
			if f.Uncounted || k.Unread {
				return
			}
			limit = moreBases(limit, max(f.Bases, 1))
		}
	}
	if k.Policy.Bases = &limit; limit != *k.Bases {
		k.warnWeaker(PartRetention, "base.keep is %d, and the stored policy has %d", *k.Bases, limit)
	}
}

// moreBases returns the limit that keeps what either keeps.
func moreBases(a, b int) int {
	if a == 0 || b == 0 {
		return 0
	}
	return max(a, b)
}

// MaxBases returns the limit for StoreContents. There is none while it is not known.
func (p Policy) MaxBases() int { return *cmp.Or(p.Bases, new(0)) }

// refuseUnencrypted returns an error if the earlier backups are encrypted, if that cannot be found out, or if these would be the first
// ones and nobody has chosen to have them in clear.
func (k *policyResolver) refuseUnencrypted() error {
	var newest FoundPolicy
	for _, f := range k.found {
		if f.Newest > newest.Newest {
			newest = f
		}
	}
	const help = "Set encryption.identity or encryption.recipients in dump.yaml, or give \"failoverd enroll\" the flag --identity. " +
		"%s allows plain backups"
	preferred := k.found[k.Stores[0].URL]
	switch {
	case newest.Encrypted:
		return fmt.Errorf("%w: snapshot %s is encrypted, and the stores do not say for whom. "+help, ErrUnencrypted, newest.Newest,
			weakenCommand(PartEncryption))
	case k.stored == nil && newest.Newest == "" && (preferred.Err != nil || errors.Is(k.readErrors(), ErrDamaged)):
		return fmt.Errorf("%w while the stored policy cannot be read (%s). "+help, ErrUnencrypted,
			oneLine(k.readErrors()), weakenCommand(PartEncryption))
	case k.stored == nil && newest.Newest == "" && !k.Plain:
		return fmt.Errorf("%w unless you choose so: backups hold every row and password hash. %s", ErrUnencrypted, HelpEncryptOrNot)
	}
	return nil
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// MergePolicies merges the stores' copies of the policy (found) and the one that this process has followed so far (last, which may be nil).
// It returns nil if there is none. Copies differ after a store was unavailable. The stronger value then wins, unless an operator has
// weakened the policy since.
func MergePolicies(found map[string]FoundPolicy, last *Policy) *Policy {
	var copies []Policy
	for _, f := range found {
		if f.Policy != nil {
			copies = append(copies, *f.Policy)
		}
	}
	if last != nil {
		copies = append(copies, *last)
	}
	if len(copies) == 0 {
		return nil
	}
	slices.SortFunc(copies, func(a, b Policy) int {
		return cmp.Or(b.Weakened.Compare(a.Weakened), b.Changed.Compare(a.Changed), strings.Compare(a.Here, b.Here))
	})
	p := copies[0]
	p.Here, p.Stores, p.Unconfirmed = "", slices.Clone(p.Stores), slices.Clone(p.Unconfirmed)
	for _, older := range copies[1:] {
		p.Retention, p.Bases = cmp.Or(p.Retention, older.Retention), cmp.Or(p.Bases, older.Bases)
		p.mergeKeys(older)
		if !older.Weakened.Equal(p.Weakened) {
			continue
		}
		if older.Retention != nil {
			p.Retention = new(p.Retention.Longer(*older.Retention))
		}
		if older.Bases != nil {
			p.Bases = new(moreBases(*p.Bases, *older.Bases))
		}
		for _, s := range older.Unconfirmed {
			if !hasStore(p.Stores, s) && !hasStore(p.Unconfirmed, s) {
				p.Unconfirmed = append(p.Unconfirmed, s)
			}
		}
		for _, s := range older.Stores {
			if hasStore(p.Unconfirmed, s) {
				continue
			}
			same := slices.IndexFunc(p.Stores, func(other PolicyStore) bool { return other.URL == s.URL })
			if same >= 0 {
				p.Stores[same].Lock = p.Stores[same].Lock.stronger(s.Lock)
			} else if !slices.ContainsFunc(p.Stores, func(other PolicyStore) bool { return other.Name == s.Name }) {
				p.Stores = append(p.Stores, s)
			}
		}
	}
	return &p
}

// Equal reports whether two policies have the same settings, and were last weakened at the same time.
func (p Policy) Equal(other Policy) bool {
	return p.Keeps() == other.Keeps() && p.MaxBases() == other.MaxBases() && (p.Bases == nil) == (other.Bases == nil) &&
		slices.Equal(p.Recipients, other.Recipients) && p.Plain == other.Plain &&
		slices.Equal(p.Stores, other.Stores) && slices.Equal(p.Unconfirmed, other.Unconfirmed) && p.Weakened.Equal(other.Weakened)
}

// Keeps returns the policy's retention, or UnknownRetention, which keeps everything, if it has none.
func (p Policy) Keeps() Retention { return *cmp.Or(p.Retention, &UnknownRetention) }

// stronger returns the lock that protects as much as either.
func (l ObjectLock) stronger(other ObjectLock) ObjectLock {
	if l.Mode == "" || other.Mode == "compliance" {
		l.Mode = other.Mode
	}
	l.Days = max(l.Days, other.Days)
	return l
}

func (l ObjectLock) String() string { return fmt.Sprintf("{mode: %s, days: %d}", l.Mode, l.Days) }
