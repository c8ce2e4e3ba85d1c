package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/object"
)

// inventory is what a sweep has found out about the objects of one snapshot.
type inventory struct {
	// objects are those that the snapshot refers to. It is nil if its catalog cannot be decrypted, or is lost.
	objects []usedObject
	// damage says what is missing, cut off or unreadable. It is nil if nothing was found.
	damage error
	// garbled is true if the damage is not one that a listing shows.
	garbled bool
}

// chooseKept applies the retention until the objects of all snapshots that it keeps were looked for. One that lacks an object counts as
// damaged from then on, so that the retention keeps another in its place. read has the IDs of the snapshots that are being restored. It
// updates h.Manifests, and fills in the report's lists and the view's decisions. unknown has an error for each snapshot about which the
// store gave no clear answer.
func (s *sweeper) chooseKept(ctx context.Context, h StoreContents, read map[string]bool, view *sweepView) (unknown []error) {
	sizes := make(map[string]int64, len(view.entries))
	for _, e := range view.entries {
		sizes[e.Key] = e.Size
	}
	found := map[string]inventory{}
	for again := true; again && ctx.Err() == nil; {
		again = false
		view.expired, view.logFrom = s.applyRetention(h, read)
		for i, m := range h.Manifests {
			if _, done := found[m.ID]; done || !m.marked && slices.Contains(s.report.Expired, m.ID) {
				continue
			}
			objects, err := s.takeInventory(ctx, m, sizes)
			if found[m.ID] = objects; err != nil {
				unknown = append(unknown, err)
				continue
			}
			h.Manifests[i] = s.updateMark(ctx, m, objects)
			again = again || h.Manifests[i].marked != m.marked
		}
	}
	kept := slices.DeleteFunc(slices.Clone(h.Manifests), func(m Manifest) bool { return slices.Contains(s.report.Expired, m.ID) })
	for _, m := range kept {
		view.keepDataOf(m, found[m.ID].objects)
	}
	s.Marks.retainOnly(kept)
	return unknown
}

// canBeChecked reports whether it is known which objects the snapshot needs, or at least how many bytes. Without the identity that holds
// only for a full one, and only if its release wrote the totals into the outline.
func canBeChecked(m Manifest) bool {
	return !m.Encrypted || !m.Sealed() || m.Full && m.Totals.StoredBytes > 0
}

// takeInventory looks for the objects of a snapshot in sizes, the store's listing. A snapshot may have been finished while that listing
// ran, so the store is asked again before anything counts as missing.
func (s *sweeper) takeInventory(ctx context.Context, m Manifest, sizes map[string]int64) (found inventory, err error) {
	if m.Sealed() {
		return s.takeSealedInventory(ctx, m, sizes)
	}
	if found.damage, err = s.findMissing(ctx, sizes, m.Catalog.used()); found.damage != nil || err != nil {
		return found, err
	}
	objects, err := s.Marks.usedObjects(ctx, s.Store, s.Codec, m)
	if errors.Is(err, ErrDamaged) {
		return inventory{damage: err, garbled: true}, nil
	} else if err != nil {
		return found, err
	}
	found.objects = append([]usedObject{m.Schema.used(), m.Catalog.used()}, objects...)
	found.damage, err = s.findMissing(ctx, sizes, found.objects...)
	return found, err
}

// takeSealedInventory compares the size of a full snapshot's objects with the one in its outline.
func (s *sweeper) takeSealedInventory(ctx context.Context, m Manifest, sizes map[string]int64) (inventory, error) {
	own, listed := DataPrefix(m.Product, m.ID), int64(0)
	for key, size := range sizes {
		if strings.HasPrefix(key, own) {
			listed += size
		}
	}
	if !m.Full || listed >= max(m.Totals.StoredBytes, 1) {
		return inventory{}, nil
	}
	_, err := ListOwnData(ctx, s.Store, m)
	if errors.Is(err, ErrDamaged) {
		return inventory{damage: err}, nil
	}
	return inventory{}, err
}

// findMissing returns as damage the first of the objects that is missing or cut off.
func (s *sweeper) findMissing(ctx context.Context, sizes map[string]int64, objects ...usedObject) (damage, err error) {
	for _, o := range objects {
		if sizes[o.key] >= o.end {
			continue
		}
		if _, err := s.Store.GetRange(ctx, o.key, o.end-1, 1); errors.Is(err, object.ErrNotFound) {
			return fmt.Errorf("%s is missing or cut off", o.key), nil
		} else if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// updateMark marks a snapshot in which damage was found, or removes the mark of one whose missing objects are back. It returns m with the
// Damage that the retention must go by, even if the store takes no mark.
func (s *sweeper) updateMark(ctx context.Context, m Manifest, found inventory) Manifest {
	var err error
	switch {
	case found.damage != nil && m.Damage == "":
		m.Damage, m.marked = damageMarkText, true
		s.warn(fmt.Errorf("snapshot %s is damaged: %w", m.ID, found.damage))
		if s.DryRun || s.lease == nil { // a store that refused the lease may take seconds to refuse each mark
			break
		}
		if found.garbled {
			err = putDamageMark(ctx, s.Store, s.Product, m.ID)
		} else {
			err = MarkIncomplete(ctx, s.Store, s.Product, m.ID)
		}
	case found.damage == nil && m.marked && canBeChecked(m):
		var mark object.Object
		if mark, err = s.Store.Get(ctx, damagePrefix(s.Product)+m.ID); err != nil || string(mark.Body) != incompleteMark {
			break
		}
		if m.Damage, m.marked = "", false; !s.DryRun {
			err = s.Store.Delete(ctx, damagePrefix(s.Product)+m.ID)
		}
	}
	if err != nil {
		s.warn(fmt.Errorf("the mark of snapshot %s: %w", m.ID, err))
	}
	return m
}

// keepUnreadable keeps the snapshots whose manifests are damaged, and all data that they may refer to. No restore can use them, so the
// retention of the others does not depend on them. It returns the other errors in unread.
func (s *sweeper) keepUnreadable(unread []error, view sweepView) (unknown []error) {
	for _, err := range unread {
		manifest, _ := errors.AsType[*manifestError](err) // loadManifests returns no other
		if !errors.Is(err, ErrDamaged) {
			s.report.Kept = append(s.report.Kept, Kept{ID: manifest.id, Why: "its manifest cannot be read"})
			unknown = append(unknown, err)
			continue
		}
		s.report.Kept = append(s.report.Kept, Kept{ID: manifest.id, Why: "its manifest is damaged"})
		s.warn(fmt.Errorf("%w; the data of earlier snapshots stays until you repair or remove that object", err))
		view.keepDataOf(Manifest{ID: manifest.id}, nil)
	}
	return unknown
}
