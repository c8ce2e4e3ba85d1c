package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Comparison compares all objects and tables of a master with its replicas, once.
type Comparison struct {
	Master   Server
	Replicas []*Replica
	// Timeout is how long a replica may take to catch up, and how long a busy table is retried.
	Timeout time.Duration
	// Patience, if it is set, replaces Timeout for a replica that is behind, and begins anew whenever that applies a transaction.
	Patience time.Duration
	// Load is the percentage of the time that is spent reading rows, 1 to 100.
	Load int
	// Only is the part that is compared, or nil for everything.
	Only *journal.Part

	// foundBefore has the names in the findings of the latest comparison.
	foundBefore []string
	// afterObjects, if it is set, is called when the objects are compared, before any table is.
	afterObjects func(context.Context)

	// nextLock is when the master may be locked again. There is one lock at a time.
	nextLock time.Time

	// resumed is where an earlier leader has left off, or nil. inOrder is true while all tables before the present one are compared.
	resumed *journal.VerifyCheckpoint
	inOrder bool

	mu       sync.Mutex
	progress Progress
	reached  *journal.VerifyCheckpoint // the latest that is not committed
}

// Progress reports how far a comparison is: Tables of OfTables and Rows of OfRows are done, and Table is being compared.
type Progress struct {
	Table    string `json:"table,omitempty"`
	Tables   int    `json:"tables"`
	OfTables int    `json:"ofTables"`
	Rows     int64  `json:"rows"`
	// OfRows is the total number of rows, as the master estimates it.
	OfRows int64 `json:"ofRows"`
	// WaitsFor names the replica that the comparison is waiting for to catch up, if any.
	WaitsFor string `json:"waitsFor,omitempty"`
}

// maxPasses limits how often a table is compared again because it was created, replaced or altered during the comparison.
const maxPasses = 4

var errAltered = errors.New("the table was created, replaced or altered again and again")

// Run compares every object, and then every table. After an error, the replicas keep the differences that were found until then.
func (c *Comparison) Run(ctx context.Context) error {
	if err := c.checkServers(ctx); err != nil {
		return err
	}
	c.compareObjects(ctx)
	if c.Only != nil {
		return c.comparePart(ctx)
	}
	if c.afterObjects != nil {
		c.afterObjects(ctx)
	}
	err := c.compareTables(ctx)
	needsRepair := func(f journal.TableFinding) bool { return f.Kind != journal.Harmless }
	if err == nil && slices.ContainsFunc(c.Replicas, func(r *Replica) bool { return slices.ContainsFunc(r.objects, needsRepair) }) {
		c.compareObjects(ctx) // they may have been repaired in the hours since
	}
	return cmp.Or(context.Cause(ctx), err)
}

// compareTables compares the definitions and rows of the tables.
func (c *Comparison) compareTables(ctx context.Context) error {
	done := map[Name]string{} // with Created at the master
	for pass := 0; ; pass++ {
		tables, err := c.listTables(ctx)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		maps.DeleteFunc(tables, func(name Name, l Listing) bool {
			created, ok := done[name]
			before, _ := c.comparedBefore(name, l.Created)
			return before || ok && created == l.Created || c.Only != nil && !slices.Contains(c.Only.Tables, name.String())
		})
		c.inOrder = pass == 0 && c.Only == nil
		if len(tables) == 0 || pass == maxPasses {
			for name := range tables {
				c.eachReplica(func(r *Replica) { r.findings[name] = []journal.TableFinding{notCompared(name, errAltered)} })
			}
			return context.Cause(ctx)
		}
		c.updateProgress(func(p *Progress) {
			p.OfTables, p.OfRows = p.Tables+len(tables), p.Rows
			for _, l := range tables {
				p.OfRows += l.Rows
			}
		})
		for _, name := range sortedNames(tables) {
			if !slices.ContainsFunc(c.Replicas, func(r *Replica) bool { return r.failed == nil }) {
				return context.Cause(ctx)
			}
			c.updateProgress(func(p *Progress) { p.Table = name.String() })
			t, err := c.compareTable(ctx, name)
			switch {
			case errors.Is(err, errAltered):
				delete(done, name)
				c.inOrder = false
			case err != nil:
				return cmp.Or(context.Cause(ctx), err)
			default:
				done[name] = t.Created
				c.updateProgress(func(p *Progress) { p.Tables++ })
			}
		}
	}
}

// Progress returns how far the comparison is. It may be called concurrently with Run.
func (c *Comparison) Progress() Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress
}

func (c *Comparison) updateProgress(change func(*Progress)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.progress)
}

// checkServers makes sure that no table is hidden from the account, and that the master is not compared with itself.
func (c *Comparison) checkServers(ctx context.Context) error {
	master, err := withRetries(ctx, c.Timeout, func() (string, error) { return c.Master.Check(ctx) })
	if err != nil {
		return err
	}
	c.eachReplica(func(r *Replica) {
		if c.catchUp(ctx, r) != nil { // a GRANT may be on its way
			return
		}
		var uuid string
		if uuid, r.failed = withRetries(ctx, c.Timeout, func() (string, error) { return r.server.Check(ctx) }); uuid == master {
			r.failed = errors.New("it has the server_uuid of the master: check its address")
		}
	})
	return nil
}

// listTables returns the master's tables. It adds the tables that only a replica has, with an empty Listing.
func (c *Comparison) listTables(ctx context.Context) (map[Name]Listing, error) {
	all, err := withRetries(ctx, c.Timeout, func() (map[Name]Listing, error) { return c.Master.Tables(ctx) })
	if err != nil {
		return nil, fmt.Errorf("list the tables of the master: %w", err)
	}
	var mu sync.Mutex
	c.eachReplica(func(r *Replica) {
		if c.catchUp(ctx, r) != nil {
			return
		}
		var tables map[Name]Listing
		tables, r.failed = withRetries(ctx, c.Timeout, func() (map[Name]Listing, error) { return r.server.Tables(ctx) })
		mu.Lock()
		defer mu.Unlock()
		for name := range tables {
			if _, ok := all[name]; !ok {
				all[name] = Listing{}
			}
		}
	})
	return all, nil
}

// compareTable compares the definition and rows of one table, and returns the master's definition. Any error ends the run, except
// errAltered: the table was redefined meanwhile.
func (c *Comparison) compareTable(ctx context.Context, name Name) (Table, error) {
	t, err := c.describe(ctx, c.Master, name)
	if err != nil {
		return t, err
	}
	var altered atomic.Bool
	c.eachReplica(func(r *Replica) {
		r.beginTable(name)
		f, err := c.compareDefinition(ctx, r, t)
		if r.skip(name, err); errors.Is(err, errAltered) {
			altered.Store(true)
		}
		if f != nil {
			r.findings[name], r.skips = []journal.TableFinding{*f}, f.Kind != journal.IndexesDiffer
		}
	})
	_, after := c.comparedBefore(name, t.Created)
	c.noteReached(name, after)
	switch {
	case altered.Load() || !t.exists() || t.NoRows:
	case len(t.Key) == 0:
		c.compareKeyless(ctx, t)
	default:
		c.compareChunks(ctx, t, after)
	}
	later, err := c.describe(ctx, c.Master, name)
	if err == nil && (altered.Load() || !t.unchanged(later)) {
		c.eachReplica(func(r *Replica) { r.beginTable(name) })
		return t, errAltered
	}
	return t, err
}

// describe reads a table's definition from one server, with retries.
func (c *Comparison) describe(ctx context.Context, s Server, name Name) (Table, error) {
	return withRetries(ctx, c.Timeout, func() (Table, error) { return s.Describe(ctx, name) })
}

// maxWaited bounds the sum of the long waits for one replica. One that is always behind would hold up every chunk.
const maxWaited = 6 * time.Hour

// catchUp waits until the replica has applied what the master has now. A replica that cannot catch up is not compared any further.
func (c *Comparison) catchUp(ctx context.Context, r *Replica) error {
	if r.failed != nil {
		return r.failed
	}
	began, moved, limit := time.Now(), time.Now(), cmp.Or(c.Patience, c.Timeout)
	var applied gtidset.Set
	reached, err := withRetries(ctx, c.Timeout, func() (reached bool, err error) {
		set, err := c.Master.Position(ctx)
		for err == nil && time.Since(moved) < limit && r.waited+time.Since(began) < max(maxWaited, limit) {
			if reached, err = r.server.Await(ctx, set); reached {
				break
			}
			if r.void() != nil { // the other replicas' results need not wait for one that will have none
				break
			}
			c.updateProgress(func(p *Progress) { p.WaitsFor = r.name })
			if now, err := r.server.Position(ctx); err == nil && c.Patience > 0 && !applied.Contains(now) {
				applied, moved = now, time.Now()
			}
		}
		return reached, err
	})
	c.updateProgress(func(p *Progress) { p.WaitsFor = "" })
	if err == nil && !reached {
		err = fmt.Errorf("it did not catch up with the master within %s", time.Since(began).Truncate(time.Second))
	}
	r.waited += max(time.Since(began)-c.Timeout, 0)
	r.failed = err
	return err
}

// eachReplica runs do concurrently for all replicas that have not failed.
func (c *Comparison) eachReplica(do func(*Replica)) {
	var wg sync.WaitGroup
	for _, r := range c.Replicas {
		if r.failed == nil {
			wg.Go(func() { do(r) })
		}
	}
	wg.Wait()
}

func sortedNames[V any](tables map[Name]V) []Name {
	return slices.SortedFunc(maps.Keys(tables), compareNames)
}

func compareNames(a, b Name) int {
	return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Table, b.Table))
}
