package snapshot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/topology"
)

// Policy holds the retention, encryption and stores of a product's backups. Each store has a copy, so that it survives the loss of the dump
// host. It is not encrypted, and holds no secret and no path to a secret.
type Policy struct {
	// Retention is nil while it is not known. Nothing expires then.
	Retention *Retention `json:"retention,omitempty"`
	// Bases is how many physical bases stay at most, or 0 for as many as the retention keeps. It is nil while it is not known.
	Bases *int `json:"bases,omitempty"`
	// Recipients are the age public keys for which backups are encrypted. Plain is true if an operator has chosen backups in clear.
	Recipients []string `json:"recipients,omitempty"`
	Plain      bool     `json:"plain,omitempty"`
	// Retired are the former recipients. Their identities open earlier backups, and no later one is encrypted for them.
	Retired []string `json:"retired,omitempty"`
	// Stores are all stores of the backups, the preferred one first.
	Stores []PolicyStore `json:"stores,omitempty"`
	// Unconfirmed lists stores that are known only from the policy in a copied or moved store. They may belong to the original installation,
	// and are not used.
	Unconfirmed []PolicyStore `json:"unconfirmed,omitempty"`
	// Here is the URL of the store that this copy was written to, as its writer knew it.
	Here string `json:"here,omitempty"`
	// Changed is when the policy last changed. Weakened is when an operator last weakened it, for example by a shorter retention.
	Changed  time.Time `json:"changed"`
	Weakened time.Time `json:"weakened,omitzero"`
}

// PolicyStore is a store of the backups, without its credentials.
type PolicyStore struct {
	Name string     `json:"name"`
	URL  string     `json:"url"`
	Lock ObjectLock `json:"objectLock,omitzero"`
}

// ObjectLock is the S3 object lock that backups get in a store. The zero value locks nothing.
type ObjectLock struct {
	Mode string `json:"mode"` // "compliance" or "governance"
	Days int    `json:"days"`
}

// policyFormat is the version of the policy's objects. A reader refuses a higher one.
const policyFormat = 1

// checksummedJSON is the stored form of a JSON object that is overwritten. It carries its own checksum, because no manifest has it.
type checksummedJSON struct {
	Format  int             `json:"format"`
	SHA256  string          `json:"sha256"` // of Content in its compact form, hexadecimal
	Content json.RawMessage `json:"content"`
}

// PolicyKey is the key of a product's Policy. Releases up to 0.3.0 leave it alone.
func PolicyKey(product string) string { return Prefix(product) + "policy.json" }

// ReadPolicy reads one store's copy of the policy. The error names the object. It is ErrDamaged, or object.ErrNotFound if there is
// none: releases up to 0.3.0 wrote none, and their backups may be encrypted all the same (see FindPolicy).
func ReadPolicy(ctx context.Context, store object.Store, product string) (Policy, error) {
	return getChecksummed[Policy](ctx, store, PolicyKey(product))
}

// WritePolicy replaces one store's copy of the policy.
func WritePolicy(ctx context.Context, store object.Store, product string, p Policy) error {
	return putChecksummed(ctx, store, PolicyKey(product), p)
}

// productPolicyKey returns the key of the stored copy of the policy in the watchers' inventory, which would otherwise be lost with them.
func productPolicyKey(product string) string { return Prefix(product) + "product.json" }

// productPolicy is the stored copy of a product's policy.
type productPolicy struct {
	topology.Policy
	// Chosen is true if a person has chosen MaxApplyLag. Releases up to 0.7.0 set that by themselves, and do not write Chosen.
	Chosen bool `json:"maxApplyLagChosen,omitempty"`
	// Settings are the inventory's MySQL variables. They hold no secret. Releases up to 0.8.0 do not write them.
	Settings map[string]string `json:"settings,omitzero"`
}

// ReadProductPolicy reads the stored copy of the product's policy from the watchers' inventory. The error is object.ErrNotFound if there is
// none, or ErrDamaged.
func ReadProductPolicy(ctx context.Context, store object.Store, product string) (topology.Policy, error) {
	stored, err := getChecksummed[productPolicy](ctx, store, productPolicyKey(product))
	if stored.Chosen {
		return stored.Policy, err
	}
	return stored.WithoutInitialApplyLag(), err
}

// ReadProductSettings reads the MySQL variables that are stored with that policy. They are nil if they are not known.
func ReadProductSettings(ctx context.Context, store object.Store, product string) (map[string]string, error) {
	stored, err := getChecksummed[productPolicy](ctx, store, productPolicyKey(product))
	return stored.Settings, err
}

// WriteProductPolicy writes the product's policy and settings from the watchers' inventory to one store, replacing the earlier copy.
func WriteProductPolicy(ctx context.Context, store object.Store, product string, p topology.Policy, settings map[string]string) error {
	return putChecksummed(ctx, store, productPolicyKey(product), productPolicy{Policy: p, Chosen: p.MaxApplyLag != 0, Settings: settings})
}

// Address is a record in the watchers' store that points to a product's separate backup store. A new dump host reads it.
type Address struct {
	URL string `json:"url"`
	// Here is the URL of the watchers' store, as the writer knew it.
	Here string `json:"here,omitempty"`
}

// addressKey returns the object key of the record that points to a product's backup store.
func addressKey(product string) string { return Prefix(product) + "address.json" }

// ReadAddress reads the record that points to a product's backup store. The error is object.ErrNotFound if there is none, or ErrDamaged.
func ReadAddress(ctx context.Context, store object.Store, product string) (Address, error) {
	return getChecksummed[Address](ctx, store, addressKey(product))
}

// WriteAddress writes the record that points to a product's backup store, replacing the earlier one.
func WriteAddress(ctx context.Context, store object.Store, product string, a Address) error {
	return putChecksummed(ctx, store, addressKey(product), a)
}

// String describes the policy in one line.
func (p Policy) String() string {
	retention, encryption := "not known", "not encrypted"
	if p.Retention != nil {
		retention = p.Retention.String()
	}
	if len(p.Recipients) > 0 {
		encryption = "encrypted for " + agekey.Short(p.Recipients...)
	}
	var stores []string
	for _, s := range p.Stores {
		if s.Lock != (ObjectLock{}) {
			s.Name += " with object lock " + s.Lock.String()
		}
		stores = append(stores, s.Name)
	}
	return fmt.Sprintf("retention %s; %s; stores: %s", retention, encryption, strings.Join(stores, ", "))
}

// FoundPolicy is the result of reading the backup policy from one store.
type FoundPolicy struct {
	// Policy is nil if the store has none that can be read.
	Policy *Policy
	// Copied is true if Policy was first written to another URL, so that this store was copied or moved.
	Copied bool
	// Err is the error from reading the store. It is ErrDamaged for a damaged policy.
	Err error
	// Newest is the ID of the newest snapshot, or "" if there is none. Encrypted is true if that snapshot is encrypted.
	Newest    string
	Encrypted bool
	// Outlived is true if Repository.Outlived was called, and found snapshots that the default retention would have removed.
	Outlived bool
	// Used are the recipients of the snapshots that the host can open, if those were read.
	Used []string
	// Bases is the number of physical bases, if they were counted. Uncounted is true if that has failed.
	Bases     int
	Uncounted bool
}

// FindPolicy reads a store's policy, and whether its newest snapshot is encrypted. It needs no private key.
func FindPolicy(ctx context.Context, store object.Store, product string) (found FoundPolicy) {
	switch p, err := ReadPolicy(ctx, store, product); {
	case err == nil:
		found.Policy = &p
	case errors.Is(err, ErrDamaged):
		found.Err = err
	case !errors.Is(err, object.ErrNotFound):
		return FoundPolicy{Err: err}
	}
	ids, _, err := listIDs(ctx, store, product)
	if err == nil && len(ids) > 0 {
		var head []byte
		if head, err = store.GetRange(ctx, ManifestKey(product, ids[len(ids)-1]), 0, int64(len(ageMagic))); err == nil {
			found.Newest = ids[len(ids)-1]
			found.Encrypted = bytes.HasPrefix(head, []byte(outlineMagic)) || bytes.HasPrefix(head, []byte(ageMagic))
		}
	}
	found.Err = errors.Join(found.Err, err)
	return found
}

// putChecksummed writes content as JSON with its SHA-256, replacing any object under key.
func putChecksummed[T Policy | productPolicy | Address](ctx context.Context, store object.Store, key string, content T) error {
	compact, err := json.Marshal(content)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(compact)
	body, err := json.MarshalIndent(checksummedJSON{Format: policyFormat, SHA256: hex.EncodeToString(sum[:]), Content: compact}, "", " ")
	if err == nil {
		_, err = store.Put(ctx, key, append(body, '\n'), object.Always)
	}
	return err
}

// getChecksummed reads the JSON object under key, and verifies the SHA-256 that is stored with it.
func getChecksummed[T Policy | productPolicy | Address](ctx context.Context, store object.Store, key string) (content T, err error) {
	stored, err := store.Get(ctx, key)
	if err != nil {
		return content, err
	}
	var s checksummedJSON
	var compact bytes.Buffer
	parsed := json.Unmarshal(stored.Body, &s) == nil && json.Compact(&compact, s.Content) == nil
	switch sum := sha256.Sum256(compact.Bytes()); {
	case parsed && s.Format > policyFormat:
		return content, fmt.Errorf("%s has format %d, and this failoverd knows %d: use a newer one", key, s.Format, policyFormat)
	case !parsed || s.SHA256 != hex.EncodeToString(sum[:]) || json.Unmarshal(s.Content, &content) != nil:
		return content, fmt.Errorf("%s: %w", key, ErrDamaged)
	}
	return content, nil
}
