package dump

import (
	"maps"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// heldTables tracks which tables a snapshot must still keep locked, which scans read them, and which tables were spooled to disk.
type heldTables struct {
	mu          sync.Mutex
	held        map[snapshot.TableID]snapshot.Table // the tables that must stay locked
	unread      map[snapshot.TableID]bool           // the tables that the snapshot has not finished storing
	spooledRows map[snapshot.TableID][]batch        // the rows of the spooled tables
	scans       map[*scan]bool                      // the running SELECTs
}

// newHeldTables returns the lock tracker of a snapshot that has read none of tables yet. Tables whose engine stores no rows need no lock.
func newHeldTables(tables []snapshot.Table) *heldTables {
	h := &heldTables{held: map[snapshot.TableID]snapshot.Table{}, unread: map[snapshot.TableID]bool{},
		spooledRows: map[snapshot.TableID][]batch{}, scans: map[*scan]bool{}}
	for _, t := range tables {
		h.unread[t.ID()] = true
		if !slices.Contains(rowlessEngines, t.Engine) {
			h.held[t.ID()] = t
		}
	}
	return h
}

// table returns a table's definition, and whether the snapshot must still keep it locked.
func (h *heldTables) table(id snapshot.TableID) (t snapshot.Table, held bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t, held = h.held[id]
	return t, held
}

// isHeld reports whether the snapshot must still keep table id locked.
func (h *heldTables) isHeld(id snapshot.TableID) bool {
	_, held := h.table(id)
	return held
}

// spooled returns the row batches of a table that was read ahead into the temporary spool file, and whether it was.
func (h *heldTables) spooled(id snapshot.TableID) (batches []batch, is bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	batches, is = h.spooledRows[id]
	return batches, is
}

// markSpooled records that the spool file has all rows of a table, so that no further scan of it begins.
func (h *heldTables) markSpooled(id snapshot.TableID, batches []batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.spooledRows[id] = batches
	delete(h.held, id)
}

// release records that a table needs no more reads from the server.
func (h *heldTables) release(id snapshot.TableID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.held, id)
}

// markDone records that the snapshot has stored a table, and reports whether it was the last.
func (h *heldTables) markDone(id snapshot.TableID) (last bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last = h.unread[id] && len(h.unread) == 1
	delete(h.unread, id)
	delete(h.held, id)
	return last
}

// beginScan registers a running SELECT of a table's rows. It returns false if the table's lock is no longer held.
func (h *heldTables) beginScan(c *scan) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, held := h.held[c.table]
	if held {
		h.scans[c] = true
	}
	return held
}

// endScan unregisters a scan.
func (h *heldTables) endScan(c *scan) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.scans, c)
}

// runningScans returns the scans that have not ended.
func (h *heldTables) runningScans() []*scan {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.scans))
}
