package take

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// comparer reads tables that the store holds already, and stores only what differs. Why a table must be read does not matter here.
type comparer struct {
	*tableReader
	idle chan int // the workers that read nothing

	packing sync.Mutex
	// packer takes deletes and sketches. Deletes are found last and applied first, so upserts go into packs whose keys sort later.
	packer, upserts *snapshot.Packer
}

// compare settles the plans that ask for a comparison. Those that it leaves with rows to read have Compare cleared.
func (d *tableReader) compare(ctx context.Context, plans []tablePlan, packer *snapshot.Packer) error {
	c := &comparer{tableReader: d, idle: make(chan int, d.request.Workers), packer: packer,
		upserts: snapshot.NewPacker(d.request.Store, d.request.Codec, d.prefix+"e-")}
	defer c.upserts.Close()
	for worker := range d.request.Workers {
		c.idle <- worker
	}
	group, comparing := errgroup.WithContext(ctx)
	group.SetLimit(d.request.Workers)
	for _, i := range d.inReadingOrder(func(i int) bool { return plans[i].Compare != nil }) {
		group.Go(func() (err error) {
			if plans[i], err = c.compareTable(comparing, &d.tables[i], plans[i]); err != nil || plans[i].reads() {
				return err
			}
			return d.startTable(comparing, i, plans[i])
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, p := range []*snapshot.Packer{c.packer, c.upserts} {
		if err := p.Flush(ctx); err != nil {
			return fmt.Errorf("store changed rows: %w", err)
		}
	}
	d.progress.Stored += c.upserts.Stored()
	return nil
}

// compareTable reads all rows of a table, and returns the plan that stores the least.
func (c *comparer) compareTable(ctx context.Context, t *snapshot.Table, plan tablePlan) (tablePlan, error) {
	parent, whole := plan.Compare, tablePlan{Method: snapshot.ByWhole, Why: plan.Why}
	read := newTally(t, parent.Summary.Rows, parent.Summary.Bytes)
	predicted := plan.Method != snapshot.ByWhole
	if predicted && !isWorn(plan.Sketch) {
		read.sketch = nil
	}
	logged := &loggedRows{}
	ranges, err := c.rangesOf(ctx, *t)
	if err == nil && !predicted && read.sketch != nil {
		err = logged.readKeys(ctx, c.request, parent)
	}
	if err == nil {
		err = c.scan(ctx, t, ranges, func(plain []byte) error {
			_, err := read.add(plain)
			return errors.Join(err, logged.keep(t, plain))
		})
	}
	if err != nil {
		return whole, err
	}
	switch stored := parent.stored; {
	case predicted && read.totals.Sum == parent.Summary.Sum:
	case predicted: // it has drifted, and nothing tells since when
		return whole, nil
	case read.totals.Sum == stored.Summary.Sum:
		plan = whole.keeping(stored.Data, read.totals)
	case read.sketch == nil || stored.Data.Sketch == nil || !takesRowsOf(*t, parent.Table) || whyNoDelta(*t, stored, 0) != "":
		return whole, nil
	default:
		data, found, err := c.storeDifference(ctx, parent, read, logged.plain)
		if err != nil || !found {
			return whole, err
		}
		plan = whole.keeping(data, read.totals)
	}
	if plan.Compare, plan.ReadAt = nil, c.point.About().At.UTC(); c.request.Reread { // the manifest says it for all tables
		plan.ReadAt = time.Time{}
	}
	if isWorn(plan.Sketch) {
		c.packing.Lock()
		defer c.packing.Unlock()
		plan.Sketch, err = read.storeSketch(ctx, c.packer)
	}
	return plan, err
}

// scan reads ranges side by side, and gives their rows to use in the form of chunks.
func (c *comparer) scan(ctx context.Context, t *snapshot.Table, ranges []snapshot.Range, use func(plain []byte) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(c.request.Workers)
	for _, r := range ranges {
		group.Go(func() error {
			worker := <-c.idle
			defer func() { c.idle <- worker }()
			var plain []byte
			var batch snapshot.Chunk
			flush := func() error {
				if err := use(plain); err != nil {
					return err
				}
				c.recordProgress(batch)
				raw := batch.Raw
				plain, batch = plain[:0], snapshot.Chunk{}
				return throttle(ctx, c.limiter, int(raw))
			}
			err := context.Cause(ctx)
			if err == nil {
				err = c.point.Read(ctx, worker, *t, r, func(row []byte) error {
					batch.Rows, batch.Raw = batch.Rows+1, batch.Raw+int64(len(row))
					if plain = snapshot.AppendRow(plain, row); len(plain) < snapshot.ChunkBytes {
						return nil
					}
					return flush()
				})
			}
			if err != nil {
				return err
			}
			return flush()
		})
	}
	return group.Wait()
}

// isComparable reports whether the stored rows may serve the table t, so that it is worth comparing before it is stored.
func (p *ParentTable) isComparable(t snapshot.Table, choice TableChoice) bool {
	sameEncoding := func(a, b snapshot.Column) bool {
		return a.Wire == b.Wire && a.Unsigned == b.Unsigned && a.Kind == b.Kind && a.Typed == b.Typed
	}
	switch {
	case p == nil || p.unchecked || p.stored.Summary.Bytes < minSharedBytes:
		return false
	case !t.IsInnoDB(): // a second reading would keep its writers waiting
		return choice.Method == snapshot.BySame
	}
	return slices.EqualFunc(t.Columns, p.Table.Columns, sameEncoding) && slices.Equal(t.Key, p.Table.Key) &&
		(len(p.stored.Data.Deltas) == 0 || takesRowsOf(t, p.Table))
}

// takesRowsOf reports whether t accepts every row that the earlier definition did. A restore loads the rows that deltas replace too, and
// a new unique key, check or NOT NULL, or a dropped partition, may refuse them.
func takesRowsOf(t, earlier snapshot.Table) bool {
	if sameDefinition(t, earlier) {
		return true
	}
	now, err := sqltext.ParseDefinition(sqltext.Comparable(t.Create, sqltext.AutoIncrement, sqltext.Tablespace))
	then, errThen := sqltext.ParseDefinition(sqltext.Comparable(earlier.Create, sqltext.AutoIncrement, sqltext.Tablespace))
	restricts := func(item string) bool {
		plain := strings.HasPrefix(item, "KEY ") && !(snapshot.Table{Create: item}).HasExpressions()
		return !plain && !sqltext.IsFulltext(item) && !sqltext.IsForeignKey(item)
	}
	morePartitions := strings.HasPrefix(now.Tail, strings.TrimRight(then.Tail, ") */")+",\n PARTITION ")
	return err == nil && errThen == nil && slices.Equal(t.Columns, earlier.Columns) && !slices.ContainsFunc(then.Missing(now), restricts) &&
		(now.Tail == then.Tail || morePartitions)
}
