package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/topology"
)

// NamedStore is a store of copies and what it is called.
type NamedStore struct {
	Name  string
	Store object.Store
}

// Repository is all places where the copies of one product are, the preferred one first. It
// remembers the summaries of manifests, which never change.
type Repository struct {
	Product string
	Places  []NamedStore
	Codec   *Codec
	// Warn is told of each damaged or missing object that a reader did without. It may be nil.
	Warn func(error)

	mu        sync.Mutex
	known     map[string]map[string]Manifest // by place and ID
	drills    map[string]DrillReport         // by key
	timelines map[string]readTimelinesOf     // by place
}

// StoredSnapshot is a snapshot and where it is.
type StoredSnapshot struct {
	Manifest
	Places []string // in the order of the repository's
}

// List returns the snapshots of all places, the oldest first, and what could not be
// read: errors name their place.
func (d *Repository) List(ctx context.Context) ([]StoredSnapshot, []error) {
	var all []StoredSnapshot
	var errs []error
	manifests, wrong := make([][]Manifest, len(d.Places)), make([][]error, len(d.Places))
	d.sideBySide(func(i int, p NamedStore) { manifests[i], wrong[i] = d.ListIn(ctx, p) })
	for i, p := range d.Places {
		for _, err := range wrong[i] {
			errs = append(errs, fmt.Errorf("store %s: %w", p.Name, err))
		}
		all = WithListed(all, p.Name, manifests[i])
	}
	return all, errs
}

// WithListed adds what ListIn has returned for a further place, and keeps the oldest first.
func WithListed(all []StoredSnapshot, place string, manifests []Manifest) []StoredSnapshot {
	for _, m := range manifests {
		at := slices.IndexFunc(all, func(h StoredSnapshot) bool { return h.ID == m.ID })
		if at < 0 {
			all = append(all, StoredSnapshot{Manifest: m})
			at = len(all) - 1
		}
		all[at].joinDamage(m)
		all[at].Places = append(all[at].Places, place)
	}
	slices.SortStableFunc(all, func(a, b StoredSnapshot) int { return a.Point.Compare(b.Point) })
	return all
}

// ListIn lists one place, and reads only the manifests that are new there. Like List it returns summaries: manifests without
// their Tables, and only the outlines of those that are Sealed. Load returns a whole one.
func (d *Repository) ListIn(ctx context.Context, p NamedStore) ([]Manifest, []error) {
	ids, errs, err := listIDs(ctx, p.Store, d.Product)
	if err != nil {
		return nil, []error{err}
	}
	d.mu.Lock()
	old := d.known[p.Name]
	d.mu.Unlock()
	timelines, err := d.TimelinesIn(ctx, p)
	if err != nil {
		errs = append(errs, err)
	}
	marks, err := damageMarks(ctx, p.Store, d.Product)
	if err != nil {
		errs = append(errs, err)
	}
	now := map[string]Manifest{}
	var out []Manifest
	for _, id := range ids {
		m, known := old[id]
		if !known {
			if m, err = loadSummary(ctx, p.Store, d.Codec, d.Product, id, id == ids[len(ids)-1]); err != nil {
				if !expired(ctx, p.Store, d.Product, id, err) {
					errs = append(errs, &unreadError{id: id, err: err})
				}
				continue
			}
		}
		now[id] = m
		out = append(out, m.withFindings(marks, timelines))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.known == nil {
		d.known = map[string]map[string]Manifest{}
	}
	d.known[p.Name] = now
	return out, errs
}

// ErrNoSnapshot says that there is no such snapshot.
var ErrNoSnapshot = errors.New("no such snapshot")

// Find returns the snapshot of that name, or whose name begins so, or with "" the newest
// of the current timeline that did not diverge, and the first place that has it. before, unless zero, leaves out
// those of a later point.
func (d *Repository) Find(ctx context.Context, id string, before time.Time) (NamedStore, Manifest, error) {
	all, errs := d.List(ctx)
	if id == "" {
		line, err := d.Lineage(ctx, 0)
		if err != nil {
			return NamedStore{}, Manifest{}, err
		}
		all = slices.DeleteFunc(all, func(h StoredSnapshot) bool { return !line.Holds(h.Manifest) })
	}
	var fit []StoredSnapshot
	for _, h := range all {
		switch {
		case id != "" && !strings.HasPrefix(h.ID, id):
		case id == "" && (!h.Diverged.Empty() || h.Physical):
		case !before.IsZero() && h.Point.After(before):
		default:
			fit = append(fit, h)
		}
	}
	if len(fit) == 0 {
		if err := d.Hidden(ctx); err != nil {
			errs = append(errs, err)
		}
	}
	switch {
	case len(fit) == 0 && len(errs) > 0:
		return NamedStore{}, Manifest{}, fmt.Errorf("%w, and not everything can be read: %w", d.none(id, before), errors.Join(errs...))
	case len(fit) == 0:
		return NamedStore{}, Manifest{}, d.none(id, before)
	case id != "" && len(fit) > 1 && fit[0].ID != id:
		return NamedStore{}, Manifest{}, fmt.Errorf("%w: %q is the beginning of %d names", ErrNoSnapshot, id, len(fit))
	}
	for _, err := range errs {
		d.Tell(err)
	}
	return d.Load(ctx, fit[len(fit)-1])
}

func (d *Repository) none(id string, before time.Time) error {
	switch {
	case id != "":
		return fmt.Errorf("%w: %s has none of the name %q", ErrNoSnapshot, d.Product, id)
	case !before.IsZero():
		return fmt.Errorf("%w: %s has none from before %s", ErrNoSnapshot, d.Product, topology.Clock(before))
	}
	return fmt.Errorf("%w: %s has none yet", ErrNoSnapshot, d.Product)
}

// Only returns a repository of this one place, which reads nothing from the others.
func (d *Repository) Only(p NamedStore) *Repository {
	return &Repository{Product: d.Product, Places: []NamedStore{p}, Codec: d.Codec}
}

// Place is the one of that name; there must be one.
func (d *Repository) Place(name string) NamedStore {
	return d.Places[slices.IndexFunc(d.Places, func(p NamedStore) bool { return p.Name == name })]
}

// Drills are the reports of drills in a place, the oldest first.
func (d *Repository) Drills(ctx context.Context, p NamedStore) ([]DrillReport, error) {
	entries, err := p.Store.List(ctx, DrillPrefix(d.Product))
	if err != nil {
		return nil, err
	}
	now := map[string]DrillReport{}
	var out []DrillReport
	for _, e := range entries {
		tag := fmt.Sprintf("%s %s %d %d", p.Name, e.Key, e.Size, e.Modified.UnixNano()) // a repeated drill writes it again
		d.mu.Lock()
		report, known := d.drills[tag]
		d.mu.Unlock()
		if !known {
			o, err := p.Store.Get(ctx, e.Key)
			if err == nil {
				err = json.Unmarshal(o.Body, &report)
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", e.Key, err)
			}
		}
		now[tag] = report
		out = append(out, report)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for tag := range d.drills {
		if strings.HasPrefix(tag, p.Name+" ") {
			delete(d.drills, tag)
		}
	}
	if d.drills == nil {
		d.drills = map[string]DrillReport{}
	}
	maps.Copy(d.drills, now)
	slices.SortFunc(out, func(a, b DrillReport) int { return a.Finished.Compare(b.Finished) })
	return out, nil
}
