package errant

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// findSaved returns the key prefix for the requested transactions, and the manifest there or object.ErrNotFound. A server that was cloned
// or rewound gives the same GTIDs to new transactions until they are burned. Those get a prefix of their own.
func findSaved(ctx context.Context, log Log, store object.Store, r Request) (prefix string, saved Manifest, err error) {
	prefix = r.prefix("")
	if saved, err = ReadManifest(ctx, store, prefix); err != nil {
		return prefix, saved, err
	}
	now, err := readFingerprint(ctx, log, r.Set)
	if err != nil {
		return prefix, saved, fmt.Errorf("compare the errant transactions of %s with %s: %w", r.Server, prefix, err)
	}
	if now == "" && !saved.CutOff && saved.Epoch != r.Epoch { // they cannot be compared, and each rejoin begins an epoch
		now = fmt.Sprint("epoch ", r.Epoch)
	}
	if now != "" && now != saved.Fingerprint {
		prefix = r.prefix(now)
		saved, err = ReadManifest(ctx, store, prefix)
	}
	return prefix, saved, err
}

func (r Request) prefix(fingerprint string) string {
	return Prefix(r.Product) + r.Server + "/" + shortHash([]byte(r.Set.String()+fingerprint))
}

// readFingerprint returns the fingerprint of the set, or "" unless the binary log has all of it.
func readFingerprint(ctx context.Context, log Log, set gtidset.Set) (string, error) {
	facts, err := log.Status(ctx)
	if err != nil || !facts.Executed.Minus(facts.Purged).Contains(set) {
		return "", err
	}
	first := fingerprinter{set: set}
	err = log.ReadBinlog(ctx, facts.Executed.Minus(set), first.handleEvent)
	return first.sum, err
}

// fingerprinter hashes the first GTID event of a set. That event has the time of the commit, in microseconds.
type fingerprinter struct {
	set    gtidset.Set
	stream event.BoundaryTracker
	sum    string
}

func (f *fingerprinter) handleEvent(raw []byte) (more bool, err error) {
	if f.sum != "" {
		return false, nil
	}
	step, err := f.stream.Next(raw)
	if err == nil && step.Begins && f.set.Contains(step.GTID) {
		f.sum = shortHash(raw)
	}
	return f.sum == "", err
}

func shortHash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:6])
}
