package take

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// maxChangesBytes limits the memory for row changes read from the binary log. Flushing them takes as much again.
const maxChangesBytes = 32 << 20

// parentSnapshot is the earlier snapshot that an incremental snapshot builds on.
type parentSnapshot struct {
	manifest   snapshot.Manifest
	schema     snapshot.Schema
	schemaJSON []byte // the schema as uncompressed JSON
	catalog    snapshot.Catalog
	tables     map[snapshot.TableID]*ParentTable
	choices    []TableChoice // how the new snapshot backs up each table
	latest     time.Time     // when the master committed the last transaction since the parent, or zero
	// warnings come from reading the binary log since the parent.
	warnings []string
}

// FullDue reports whether the next snapshot must be a full one, and why. One is due if newest is nil, is damaged or holds transactions lost
// in a failover, or if the last full snapshot is older than the interval every. Taking one also checks the changes in the binary log
// against the real rows.
func FullDue(newest *snapshot.Manifest, every time.Duration, now time.Time) (due bool, why string) {
	switch {
	case newest == nil:
		return true, "it is the first"
	case !newest.Diverged.Empty():
		return true, "the newest snapshot has diverged"
	case newest.Damage != "":
		return true, "the newest snapshot is damaged"
	case now.Sub(newest.FullAt) >= every:
		return true, fmt.Sprintf("the last full one is of %s", topology.FormatTime(newest.FullAt))
	}
	return false, ""
}

// loadParent loads the snapshot that the new one builds on. about describes the new one's read view. If the parent is unusable, b is nil
// and why gives the reason. An error comes from the store or the server.
func loadParent(ctx context.Context, r Request, about snapshot.PointInfo) (b *parentSnapshot, why string, err error) {
	switch {
	case r.Parent == nil || r.Changes == nil:
		return nil, "", nil
	case r.Parent.UUID != about.UUID:
		return nil, "the snapshot before is of another server", nil
	case !r.Parent.Diverged.Empty():
		return nil, "the snapshot before has diverged", nil
	case r.Parent.Encrypted != r.Codec.Encrypts() || !slices.Equal(r.Parent.Recipients, r.Codec.Recipients()):
		return nil, "the snapshot before is not known to be encrypted for the same recipients", nil
	case !about.GTIDs.Contains(r.Parent.GTIDs):
		return nil, fmt.Sprintf("the server lacks transactions that the snapshot before has: %s", r.Parent.GTIDs.Minus(about.GTIDs)), nil
	}
	b = &parentSnapshot{manifest: *r.Parent, tables: map[snapshot.TableID]*ParentTable{}}
	if b.schemaJSON, err = snapshot.Read(ctx, r.Store, r.Codec, r.Parent.Schema); err != nil {
		return nil, fmt.Sprintf("the snapshot before cannot be read: %v", err), ctx.Err()
	}
	if err := json.Unmarshal(b.schemaJSON, &b.schema); err != nil {
		return nil, fmt.Sprintf("the snapshot before cannot be read: %v", err), nil
	}
	if b.catalog, err = snapshot.LoadCatalog(ctx, r.Store, r.Codec, *r.Parent); err != nil {
		return nil, fmt.Sprintf("the snapshot before cannot be read: %v", err), ctx.Err()
	}
	if key, err := snapshot.MissingObject(ctx, r.Store, b.manifest, b.catalog); err != nil {
		return nil, "", err
	} else if key != "" {
		return nil, fmt.Sprintf("the snapshot before is damaged: %s is missing or cut off", key), nil
	}
	for _, t := range b.schema.Tables {
		b.tables[t.ID()] = &ParentTable{Table: t}
	}
	for _, s := range b.manifest.Tables {
		if p := b.tables[s.TableID]; p != nil {
			p.Summary = s
		}
	}
	for _, d := range b.catalog.Tables {
		if p := b.tables[d.TableID]; p != nil {
			p.Data, p.unchecked = d, len(d.Deltas) > 0 && !b.manifest.Checked
		}
	}
	return b, "", nil
}

// chooseMethods reads the binary log since the parent, and decides for each table how to back it up. Meanwhile it stores changed rows
// through packer. about and schema describe the new snapshot's read view.
func (b *parentSnapshot) chooseMethods(ctx context.Context, r Request, packer *snapshot.Packer, about snapshot.PointInfo,
	schema snapshot.Schema) error {
	tables := make(map[snapshot.TableID]*snapshot.Table, len(schema.Tables))
	for i, t := range schema.Tables {
		tables[t.ID()] = &schema.Tables[i]
	}
	images := newImageCheck(ctx, r, b.manifest.FullAt)
	settle := func(id snapshot.TableID, change *TableChanges) (TableChoice, error) {
		choice, err := ChooseMethod(*tables[id], b.tables[id], change)
		if err != nil {
			return TableChoice{}, fmt.Errorf("table %s: %w", id, err)
		}
		if !choice.Expected {
			return choice, nil
		}
		if r.Full { // it needs only the sums
			choice.Method = snapshot.ByWhole
		}
		if choice.Method != snapshot.ByWhole && change != nil {
			if why := images.whyWhole(ctx, b.tables[id], change.Rows); why != "" { // the sums then show whether it has drifted
				choice.Method, choice.Why, choice.Dirty = snapshot.ByWhole, why, nil
			}
		}
		err = b.tables[id].applyChoice(ctx, packer, choice)
		return b.tables[id].settled, err
	}
	changed, err := r.Changes.Since(ctx, b.manifest.GTIDs, about.GTIDs, schema, MemoryLimit{Limit: maxChangesBytes,
		Settle: func(id snapshot.TableID, change *TableChanges) error {
			choice, err := settle(id, change)
			if !choice.Expected {
				change.ReadWhole(choice.Why)
			}
			return err
		}})
	if err != nil {
		return fmt.Errorf("what changed since %s: %w", b.manifest.ID, err)
	}
	b.choices, b.latest, b.warnings = make([]TableChoice, len(schema.Tables)), changed.Latest, changed.Warnings
	for i, t := range schema.Tables {
		change := changed.Tables[t.ID()]
		if changed.Whole != "" {
			change = &TableChanges{Whole: changed.Whole}
		}
		if b.choices[i], err = settle(t.ID(), change); err != nil {
			return fmt.Errorf("what changed since %s: %w", b.manifest.ID, err)
		}
		delete(changed.Tables, t.ID())
	}
	if err := packer.Flush(ctx); err != nil {
		return fmt.Errorf("store changed rows: %w", err)
	}
	return nil
}

// tablePlans returns, for each table, which chunks of the parent are reused and which key ranges are read.
func (b *parentSnapshot) tablePlans(schema snapshot.Schema) []tablePlan {
	plans := make([]tablePlan, len(schema.Tables))
	for i, t := range schema.Tables {
		choice, parent := &b.choices[i], b.tables[t.ID()]
		plan := &plans[i]
		plan.Method, plan.Why = choice.Method, choice.Why
		switch choice.Method {
		case snapshot.BySame, snapshot.ByDelta:
			plan.Pieces, plan.Deltas, plan.Total = []planPiece{{Keep: parent.Data.Chunks}}, parent.Data.Deltas, &choice.Summary
		case snapshot.ByChunks:
			plan.Pieces = planRanges(parent.Data.Chunks, choice.Dirty)
		case snapshot.ByWhole:
		}
	}
	return plans
}

// planRanges splits a table into runs of chunks to reuse and key ranges to read again, in key order. dirty has the indexes of the
// changed chunks.
func planRanges(chunks []snapshot.Chunk, dirty []int) (pieces []planPiece) {
	at := 0
	for _, run := range consecutiveRuns(slices.Clone(dirty)) { // neighbours are read as one
		if run[0] > at {
			pieces = append(pieces, planPiece{Keep: chunks[at:run[0]]})
		}
		pieces = append(pieces, planPiece{Read: &snapshot.Range{After: chunks[run[0]].After, Upto: chunks[run[1]].Upto}})
		at = run[1] + 1
	}
	if at < len(chunks) {
		pieces = append(pieces, planPiece{Keep: chunks[at:]})
	}
	return pieces
}

// estimateReadBytes returns about how many bytes the new snapshot will read from the server's read view (point).
func (b *parentSnapshot) estimateReadBytes(point snapshot.Point, tables []snapshot.Table) (total int64) {
	for i, choice := range b.choices {
		switch choice.Method {
		case snapshot.ByWhole:
			total += point.Estimate(tables[i])
		case snapshot.ByChunks:
			for _, at := range choice.Dirty {
				total += b.tables[tables[i].ID()].Data.Chunks[at].Raw
			}
		}
	}
	return total
}

// driftedTables returns the tables whose rows differ from what the parent and the binary log predict. Either they were changed without
// being logged, or the parent or the log is wrong. summaries has each table's actual row count and hash.
func (b *parentSnapshot) driftedTables(summaries []snapshot.TableSummary) (ids []snapshot.TableID) {
	for i, s := range summaries {
		if c := b.choices[i]; c.Expected && (s.Rows != c.Summary.Rows || s.Sum != c.Summary.Sum) {
			ids = append(ids, s.TableID)
		}
	}
	return ids
}

// reuseMetadata makes m refer to the parent's schema and catalog if they are unchanged, so that an idle interval costs only a manifest.
// schema is the new schema as JSON.
func (b *parentSnapshot) reuseMetadata(m *snapshot.Manifest, schema []byte) (sameSchema, sameCatalog bool) {
	if bytes.Equal(schema, b.schemaJSON) {
		m.Schema, sameSchema = b.manifest.Schema, true
	}
	sameCatalog = len(b.choices) == len(b.catalog.Tables)
	for i, c := range b.choices {
		sameCatalog = sameCatalog && c.Method == snapshot.BySame && b.catalog.Tables[i].TableID == m.Tables[i].TableID
	}
	if sameCatalog {
		m.Catalog = b.manifest.Catalog
	}
	return sameSchema, sameCatalog
}
