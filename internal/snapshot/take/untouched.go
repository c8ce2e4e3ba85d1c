package take

import (
	"context"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/cascade"
)

// manyTables is the number of tables from which describing all of them costs more than a further reading of the binary log.
const manyTables = 200

// untouched returns what tells a server which of the parent's tables it need not open, or nil if it is to open all.
func (b *parentSnapshot) untouched(r Request) snapshot.Untouched {
	if b == nil || r.Full || r.Reread || len(b.schema.Tables) < manyTables {
		return nil
	}
	left, from := map[snapshot.TableID]snapshot.Table{}, b.manifest.GTIDs
	for _, t := range b.schema.Tables {
		if t.IsInnoDB() && !b.tables[t.ID()].unchecked {
			left[t.ID()] = t
		}
	}
	memory := MemoryLimit{Limit: 1 << 20, Settle: func(_ snapshot.TableID, change *TableChanges) error {
		change.ReadWhole("only its name is needed")
		return nil
	}}
	return func(ctx context.Context, about snapshot.PointInfo) (map[snapshot.TableID]snapshot.Table, error) {
		if at, err := r.Changes.LastRepairChance(ctx); err != nil || at.After(b.manifest.Started) || whyNoParent(r, about) != "" {
			return nil, nil
		}
		changed, err := r.Changes.Since(ctx, from, about.GTIDs, b.schema, memory)
		if from = about.GTIDs; err != nil || changed.Whole != "" {
			clear(left)
		}
		// DDL at a parent may rewrite its children's foreign keys.
		redefined := func(k cascade.Key) bool {
			return changed.Tables[k.Parent] != nil && changed.Tables[k.Parent].Whole != ""
		}
		for id, t := range left {
			if changed.Tables[id] != nil || len(changed.Tables) > 0 && strings.Contains(t.Create, " REFERENCES ") &&
				slices.ContainsFunc(cascade.KeysOf(id, t.Create), redefined) {
				delete(left, id)
			}
		}
		return left, err
	}
}
