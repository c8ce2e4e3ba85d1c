package snapshot

import (
	"context"
	"strings"

	"github.com/failoverd/failoverd/internal/object"
)

// markedDamage is the Damage of a snapshot that has a mark. A mark is not encrypted, so it names no table.
const markedDamage = `a part of it is not as it was written; "failoverd backup verify" says which`

func damagePrefix(product string) string { return Prefix(product) + "damaged/" }

// MarkDamage records in a store what a verification found of a snapshot there, for other processes: a mark if it is damaged,
// and none if all of it was read and is whole again.
func MarkDamage(ctx context.Context, store object.Store, product string, found VerifyReport) (err error) {
	key := damagePrefix(product) + found.ID
	if len(found.Damages) > 0 {
		_, err = store.Put(ctx, key, []byte(markedDamage+"\n"), object.Always)
		return err
	}
	marks, err := damageMarks(ctx, store, product)
	if found.Deep && marks[found.ID] {
		err = store.Delete(ctx, key)
	}
	return err
}

// damageMarks returns the IDs of the snapshots that have a mark in a store.
func damageMarks(ctx context.Context, store object.Store, product string) (map[string]bool, error) {
	entries, err := store.List(ctx, damagePrefix(product))
	return damageMarksIn(entries, product), err
}

func damageMarksIn(entries []object.Entry, product string) map[string]bool {
	marks := map[string]bool{}
	for _, e := range entries {
		if id, isMark := strings.CutPrefix(e.Key, damagePrefix(product)); isMark {
			marks[id] = true
		}
	}
	return marks
}

// withFindings adds what became known after the snapshot was taken: a damage mark, and what did not survive a later promotion.
func (m Manifest) withFindings(marks map[string]bool, timelines Timelines) Manifest {
	if marks[m.ID] && m.Damage == "" {
		m.Damage, m.marked = markedDamage, true
	}
	m.Diverged = m.Diverged.Union(timelines.divergedSince(m))
	return m
}

// joinDamage adds what the listing of a further store says of the snapshot. Lost pieces are lost in every store, also in one that
// lacks the catalog that shows it. A mark counts only if every store has one.
func (m *Manifest) joinDamage(other Manifest) {
	if m.marked && !other.marked || m.Damage == "" && !other.marked {
		m.Damage, m.marked = other.Damage, false
	}
}
