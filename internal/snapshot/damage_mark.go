package snapshot

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/object"
)

// damageMarkText is the Manifest.Damage of a snapshot that failed verification. It names no table, because the stored marker is not
// encrypted.
const damageMarkText = `a part of it is not as it was written; "failoverd backup verify" says which`

// incompleteMark is the content of a marker that rests only on the sizes of objects. A sweep removes it when they are right again.
const incompleteMark = "an object of it is missing or cut off\n"

// damagePrefix returns the key prefix of the marker objects that flag snapshots as damaged.
func damagePrefix(product string) string { return Prefix(product) + "damaged/" }

// MarkDamage records the result of a verification (found) in the store, for other processes. It writes a marker object if the snapshot is
// damaged, and removes the marker once a deep verification (one that decodes all data) has passed.
func MarkDamage(ctx context.Context, store object.Store, product string, found VerifyReport) (err error) {
	if len(found.Damages) > 0 {
		return putDamageMark(ctx, store, product, found.ID)
	}
	marks, err := damageMarks(ctx, store, product)
	if found.Deep && marks[found.ID] {
		err = store.Delete(ctx, damagePrefix(product)+found.ID)
	}
	return err
}

// MarkIncomplete marks a snapshot as damaged because one of its objects is missing or cut off. An earlier mark stays as it is.
func MarkIncomplete(ctx context.Context, store object.Store, product, id string) error {
	if _, err := store.Put(ctx, damagePrefix(product)+id, []byte(incompleteMark), object.IfAbsent); !errors.Is(err, object.ErrConflict) {
		return err
	}
	return nil
}

// MarkSharedDamage marks the store's other snapshots that use a piece which a verification (found) reports as damaged, and returns their
// IDs. Incremental snapshots share most pieces, and retention must not keep such a one in place of a sound one.
func MarkSharedDamage(ctx context.Context, store object.Store, codec *Codec, product string,
	found VerifyReport) (marked []string, err error) {
	damaged := map[Ref]bool{}
	for _, d := range found.Damages {
		if d.Place != (Ref{}) {
			damaged[d.Place] = true
		}
	}
	if len(damaged) == 0 {
		return nil, nil
	}
	ids, _, err := listIDs(ctx, store, product)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if id == found.ID {
			continue
		}
		uses, err := usesAnyPiece(ctx, store, codec, product, id, damaged)
		if IsDamage(err) || errors.Is(err, ErrNoIdentity) { // expired meanwhile, damaged in itself, or encrypted for another key
			continue
		}
		if err == nil && uses {
			if err = putDamageMark(ctx, store, product, id); err == nil {
				marked = append(marked, id)
			}
		}
		if err != nil {
			return marked, err
		}
	}
	return marked, nil
}

// usesAnyPiece reports whether a restore of the snapshot with this id reads one of the pieces. Without its catalog it may.
func usesAnyPiece(ctx context.Context, store object.Store, codec *Codec, product, id string, pieces map[Ref]bool) (bool, error) {
	m, err := LoadManifest(ctx, store, codec, product, id)
	if err != nil {
		return false, err
	}
	if pieces[m.Schema] || pieces[m.Catalog] {
		return true, nil
	}
	catalog, err := LoadCatalog(ctx, store, codec, m)
	if IsDamage(err) {
		if _, err := readRaw(ctx, store, m.Catalog); IsDamage(err) {
			return true, nil
		}
	}
	return slices.ContainsFunc(catalog.Tables, func(t TableData) bool {
		return slices.ContainsFunc(t.AllChunks(), func(c Chunk) bool { return pieces[c.Ref] })
	}), err
}

// putDamageMark writes the marker object that flags the snapshot with this id as damaged.
func putDamageMark(ctx context.Context, store object.Store, product, id string) error {
	_, err := store.Put(ctx, damagePrefix(product)+id, []byte(damageMarkText+"\n"), object.Always)
	return err
}

// damageMarks returns the IDs of the snapshots that are marked as damaged in a store.
func damageMarks(ctx context.Context, store object.Store, product string) (map[string]bool, error) {
	entries, err := store.List(ctx, damagePrefix(product))
	return damageMarksIn(entries, product), err
}

// damageMarksIn returns the IDs of the snapshots that a store's listing shows as marked damaged.
func damageMarksIn(entries []object.Entry, product string) map[string]bool {
	marks := map[string]bool{}
	for _, e := range entries {
		if id, isMark := strings.CutPrefix(e.Key, damagePrefix(product)); isMark {
			marks[id] = true
		}
	}
	return marks
}

// withFindings returns m with what became known after the snapshot was taken: that it is marked as damaged, and which of its transactions a
// later promotion lost. marks has the IDs of the snapshots that failed verification.
func (m Manifest) withFindings(marks map[string]bool, timelines Timelines) Manifest {
	if marks[m.ID] && m.Damage == "" {
		m.Damage, m.marked = damageMarkText, true
	}
	m.Diverged = m.Diverged.Union(timelines.divergedSince(m))
	return m
}

// mergeDamage combines m.Damage with what another store lists for the same snapshot. Missing changed rows count if any store reports them,
// because all stores lack them. A failed verification counts only if every store reports one.
func (m *Manifest) mergeDamage(other Manifest) {
	if m.marked && !other.marked || m.Damage == "" && !other.marked {
		m.Damage, m.marked = other.Damage, false
	}
}
