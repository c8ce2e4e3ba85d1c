package publish

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// Version is an entry in the store's history of published configs.
type Version struct {
	Number uint64    `json:"version"`
	Stored time.Time `json:"stored"` // by the store's clock
}

// versionsPerListing is how many history entries share a key prefix, and so come in one listing.
const versionsPerListing = 100

// ListVersions lists up to n entries of the store's config history, newest first. newest is the highest version that may exist.
func ListVersions(ctx context.Context, store object.Store, newest uint64, n int) ([]Version, error) {
	out := []Version{}
	for block := newest / versionsPerListing; len(out) < n; block-- {
		entries, err := store.List(ctx, fmt.Sprintf("%s%010d", HistoryPrefix, block))
		if err != nil {
			return nil, err
		}
		for i := len(entries) - 1; i >= 0 && len(out) < n; i-- {
			name, _, _ := strings.Cut(strings.TrimPrefix(entries[i].Key, HistoryPrefix), "-")
			if number, err := strconv.ParseUint(name, 10, 64); err == nil {
				out = append(out, Version{Number: number, Stored: entries[i].Modified})
			}
		}
		if block == 0 {
			break
		}
	}
	return out, nil
}

// ErrNoVersion means that the store's history does not have the requested config version.
var ErrNoVersion = errors.New("the store does not have this version")

// ReadVersion reads and verifies one config from the store's history. If two watchers wrote the same version, it takes the last by key.
func ReadVersion(ctx context.Context, store object.Store, trust Trust, number uint64) (*Head, error) {
	entries, err := store.List(ctx, fmt.Sprintf("%s%012d-", HistoryPrefix, number))
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, fmt.Errorf("%w: %d", ErrNoVersion, number)
	}
	o, err := store.Get(ctx, entries[len(entries)-1].Key)
	if err != nil {
		return nil, err
	}
	return trust.Verify(o.Body)
}
