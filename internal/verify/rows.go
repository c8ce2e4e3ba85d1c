package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
)

// mismatch is a row that did not match. It differs, or it was written between the two reads.
type mismatch struct {
	key  Key
	kind journal.FindingKind
	// place is the row's index in the chunk at the master, or at the replica for an extra row.
	place int
	last  bool // it is the chunk's last row at that server
}

// fewRows is the number of mismatches up to which reading them one by one is cheaper than reading their chunk again.
const fewRows = 20

// compareRows finds the rows that differ in a chunk whose checksums did not match.
func (c *Comparison) compareRows(ctx context.Context, r *Replica, t Table, ch chunk) error {
	read := func() ([]mismatch, error) { return c.readMismatches(ctx, r, t, ch) }
	left, err := withRetries(ctx, c.Timeout, read)
	if err == nil && len(left) > fewRows {
		var again []mismatch
		again, err = withRetries(ctx, c.Timeout, read)
		left = intersect(left, again)
	}
	if err != nil {
		return err
	}
	edge := r.lastRowDiff
	r.lastRowDiff = ""
	for _, run := range groupAdjacent(left) {
		run, err := c.trimEqualRows(ctx, r, t, run)
		if len(run) > 0 {
			first, last := run[0], run[len(run)-1]
			r.addDifference(t, first.kind, first.key, last.key, first.place == 0 && first.kind == edge)
			if last.last {
				r.lastRowDiff = last.kind
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readMismatches reads a chunk's row checksums at the master and the replica, and returns the rows that do not match.
func (c *Comparison) readMismatches(ctx context.Context, r *Replica, t Table, ch chunk) ([]mismatch, error) {
	limit := ch.limit + largestChunk // rows may have been inserted since
	began := time.Now()
	master, err := c.Master.Rows(ctx, t, ch.Range, limit)
	took := time.Since(began)
	defer c.throttle(ctx, took)
	if err = cmp.Or(err, c.catchUp(ctx, r)); err != nil {
		return nil, err
	}
	replica, err := r.server.Rows(ctx, t, ch.Range, limit)
	if err != nil || max(len(master), len(replica)) == limit {
		return nil, cmp.Or(err, ErrBusy)
	}
	return findMismatches(master, replica), nil
}

// trimEqualRows removes rows that prove equal from both ends of a run of mismatches. The result begins and ends with a proved difference,
// even after an error.
func (c *Comparison) trimEqualRows(ctx context.Context, r *Replica, t Table, run []mismatch) ([]mismatch, error) {
	for ; len(run) > 0; run = run[1:] {
		differs, err := c.rowDiffers(ctx, r, t, run[0].key)
		if err != nil {
			return nil, err
		}
		if differs {
			break
		}
	}
	for ; len(run) > 1; run = run[:len(run)-1] {
		differs, err := c.rowDiffers(ctx, r, t, run[len(run)-1].key)
		if err != nil {
			return run[:1], err
		}
		if differs {
			break
		}
	}
	return run, nil
}

// rowDiffers reports whether one row differs between master and replica. It locks the row only if an unlocked read does not match.
func (c *Comparison) rowDiffers(ctx context.Context, r *Replica, t Table, key Key) (bool, error) {
	differs, err := withRetries(ctx, c.Timeout, func() (bool, error) {
		master, err := c.Master.Row(ctx, t, key)
		if err = cmp.Or(err, c.catchUp(ctx, r)); err != nil {
			return false, err
		}
		replica, err := r.server.Row(ctx, t, key)
		if err != nil || replica == master {
			return false, err
		}
		err = c.readUnderLock(ctx, r, t, key, func(ctx context.Context) (err error) {
			if master, err = c.Master.Row(ctx, t, key); err == nil {
				replica, err = r.server.Row(ctx, t, key)
			}
			return err
		})
		return replica != master, err
	})
	if err != nil {
		return false, fmt.Errorf("the row with %s = %s did not match, and could not be read under a lock: %w", t.keyNames(), key, err)
	}
	return differs, nil
}

// findMismatches returns the rows that are missing, different or extra at the replica. It does not rely on key order, which depends on the
// server's collations.
func findMismatches(master, replica []Row) (out []mismatch) {
	hashes := make(map[string]string, len(replica))
	for _, row := range replica {
		hashes[row.Key.id()] = row.Hash
	}
	for i, row := range master {
		id := row.Key.id()
		switch hash, has := hashes[id]; {
		case !has:
			out = append(out, mismatch{row.Key, journal.RowsMissing, i, i == len(master)-1})
		case hash != row.Hash:
			out = append(out, mismatch{row.Key, journal.RowsDiffer, i, i == len(master)-1})
		}
		delete(hashes, id)
	}
	for i, row := range replica {
		if _, extra := hashes[row.Key.id()]; extra {
			out = append(out, mismatch{row.Key, journal.RowsExtra, i, i == len(replica)-1})
		}
	}
	return out
}

// intersect returns the mismatches that both of two reads found.
func intersect(first, second []mismatch) []mismatch {
	in := map[string]bool{}
	for _, m := range first {
		in[m.key.id()] = true
	}
	return slices.DeleteFunc(second, func(m mismatch) bool { return !in[m.key.id()] })
}

// groupAdjacent groups adjacent mismatches of one kind. Confirming a group costs two row locks at the master, so when there are many
// groups, the remaining mismatches join the last group of their kind.
func groupAdjacent(all []mismatch) (out [][]mismatch) {
	latest := map[journal.FindingKind]int{}
	for _, m := range all {
		i, ok := latest[m.kind]
		if !ok || len(out) < findingsPerTable && out[i][len(out[i])-1].place != m.place-1 {
			i, out = len(out), append(out, nil)
			latest[m.kind] = i
		}
		out[i] = append(out[i], m)
	}
	return out
}
