package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/object"
)

// Undeleted lists what Undelete recovered in a store.
type Undeleted struct {
	Snapshots []string // their names, the oldest first
	Objects   int      // of all kinds
}

// ErrNoVersions means that a store keeps no versions of deleted objects.
var ErrNoVersions = errors.New("this store keeps no versions of what is deleted")

// Undelete recovers the product's deleted or overwritten immutable objects from a versioned store. Manifests come last, so that every
// listed snapshot is complete. The next sweep removes again what had expired.
func (d *Repository) Undelete(ctx context.Context, p NamedStore) (Undeleted, error) {
	keeper, ok := p.Store.(object.Undeleter)
	if !ok {
		return Undeleted{}, ErrNoVersions
	}
	lease, err := LeaseAll(ctx, p.Store, d.Product, "undelete") // no manifest refers to the data until all of it is back
	if err != nil {
		return Undeleted{}, err
	}
	defer lease.End()
	deleted, err := keeper.Deleted(ctx, Prefix(d.Product))
	if err != nil {
		return Undeleted{}, err
	}
	var back Undeleted
	for _, manifests := range []bool{false, true} {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(parallelDeletes)
		for _, o := range deleted {
			id, isManifest := parseManifestKey(d.Product, o.Key)
			if !IsImmutable(o.Key) || isManifest != manifests {
				continue
			}
			back.Objects++
			if isManifest {
				back.Snapshots = append(back.Snapshots, id)
			}
			group.Go(func() error { return keeper.Undelete(ctx, o) })
		}
		if err := group.Wait(); err != nil {
			return Undeleted{}, err
		}
	}
	return back, nil
}

// Hidden returns an error that names the stores in which the newest snapshots were deleted, or snapshots were overwritten with
// unreadable data. No sweep does that. It returns nil if there are none, or if the stores do not list versions.
func (d *Repository) Hidden(ctx context.Context) error {
	var found []error
	for _, p := range d.Stores {
		keeper, ok := p.Store.(object.Undeleter)
		if !ok {
			continue
		}
		ids, _, err := listIDs(ctx, p.Store, d.Product)
		if err != nil {
			continue
		}
		deleted, err := keeper.Deleted(ctx, Prefix(d.Product)+"snapshots/")
		if err != nil {
			continue // most may not list versions
		}
		newer, overwritten := 0, 0
		for _, o := range deleted {
			id, ok := parseManifestKey(d.Product, o.Key)
			switch {
			case !ok:
			case slices.Contains(ids, id):
				if _, err := LoadManifest(ctx, p.Store, d.Codec, d.Product, id); err != nil {
					overwritten++
				}
			case len(ids) == 0 || id > ids[len(ids)-1]:
				newer++
			}
		}
		for _, what := range []struct {
			done  string
			count int
		}{{"deleted the newest snapshots", newer}, {"overwrote snapshots", overwritten}} {
			if what.count > 0 {
				found = append(found, fmt.Errorf("store %s: somebody %s, %d of them, and the store still has them: "+
					"\"failoverd backup undelete %s\" brings them back", p.Name, what.done, what.count, d.Product))
			}
		}
	}
	return errors.Join(found...)
}

// parseManifestKey returns the snapshot ID in the key of a manifest.
func parseManifestKey(product, key string) (id string, ok bool) {
	name, ok := strings.CutPrefix(key, Prefix(product)+"snapshots/")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(name, ".json")
}
