package search

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Shortlist keeps the binary log transactions that are most likely an operator's mistake, in bounded memory. It groups changes by table and
// kind, and keeps the largest of each group. So one DROP is not lost among a million inserts, nor one large DELETE among a million small
// ones.
type Shortlist struct {
	// Size is the most transactions that Transactions returns.
	Size int
	// Near is the suspected time of the mistake. Among equal changes the nearest to it is kept or, if Near is zero, the first.
	Near time.Time
	// Seen counts the transactions that were added.
	Seen int64

	first  []Transaction // the first Size transactions
	groups map[groupKey]*changeGroup
}

const (
	// maxPerGroup is how many changes of one table and kind are kept.
	maxPerGroup = 3
	// maxGroups bounds the memory where an application makes tables with ever new names.
	maxGroups = 20_000
)

// groupKey identifies a Shortlist's group of changes to one table, of one kind.
type groupKey struct {
	database, table string
	kind            Kind
	uncounted       bool // the changes are statements, whose row count is unknown
}

// changeGroup counts the changes of one table and kind, and keeps the largest.
type changeGroup struct {
	count   int64
	largest []shortlistEntry // the largest first
}

// shortlistEntry is one change, with its transaction and its position in the log.
type shortlistEntry struct {
	Transaction
	change Change
	place  int64 // in the log
}

// Add takes the next transaction of the log.
func (s *Shortlist) Add(t Transaction) {
	if s.Seen++; len(s.first) < s.Size {
		s.first = append(s.first, t)
	}
	if s.groups == nil {
		s.groups = map[groupKey]*changeGroup{}
	}
	for _, c := range t.Changes {
		key := groupKey{c.Database, c.Table, c.Kind, c.Destroys && c.Statement != ""}
		g := s.groups[key]
		if g == nil {
			g = &changeGroup{}
			s.groups[key] = g
		}
		g.count++
		e := shortlistEntry{t, c, s.Seen}
		if at, _ := slices.BinarySearchFunc(g.largest, e, s.compare); at < maxPerGroup {
			g.largest = slices.Insert(g.largest[:min(len(g.largest), maxPerGroup-1)], at, e)
		}
	}
	if len(s.groups) > maxGroups {
		s.dropLeastSuspect()
	}
}

// compare orders two changes so that the more likely mistake comes first.
func (s *Shortlist) compare(a, b shortlistEntry) int {
	return cmp.Or(cmp.Compare(b.change.rowsDestroyed(), a.change.rowsDestroyed()), cmp.Compare(b.change.Rows, a.change.Rows),
		cmp.Compare(s.distance(a), s.distance(b)), cmp.Compare(a.place, b.place))
}

// distance returns the time between a statement and Near, the suspected time of the mistake. For row events it returns zero, so that the
// first of several equal batches wins: the mistake began there.
func (s *Shortlist) distance(e shortlistEntry) time.Duration {
	if s.Near.IsZero() || e.change.Statement == "" {
		return 0
	}
	return e.Committed.Sub(s.Near).Abs()
}

// rowsDestroyed returns the most existing rows that the change may have deleted or overwritten.
func (c Change) rowsDestroyed() int64 {
	if !c.Destroys {
		return 0
	}
	return c.maxRows()
}

// ranked returns the groups of statements and the groups of row events, the most likely mistake first. A frequent statement is routine, so
// rare ones rank higher.
func (s *Shortlist) ranked() (statements, rows []groupKey) {
	for key := range s.groups {
		if key.uncounted {
			statements = append(statements, key)
		} else {
			rows = append(rows, key)
		}
	}
	byLargest := func(a, b groupKey) int {
		return cmp.Or(s.compare(s.groups[a].largest[0], s.groups[b].largest[0]), cmp.Compare(a.database, b.database),
			cmp.Compare(a.table, b.table), cmp.Compare(a.kind, b.kind))
	}
	slices.SortFunc(rows, byLargest)
	slices.SortFunc(statements, func(a, b groupKey) int {
		return cmp.Or(cmp.Compare(s.groups[a].count, s.groups[b].count), byLargest(a, b))
	})
	return statements, rows
}

// dropLeastSuspect frees memory by forgetting the groups of changes that are least likely to be the operator's mistake.
func (s *Shortlist) dropLeastSuspect() {
	statements, rows := s.ranked()
	for _, keys := range [][]groupKey{statements, rows} {
		for _, key := range keys[min(len(keys), maxGroups/4):] {
			delete(s.groups, key)
		}
	}
}

// Transactions returns the added transactions in log order. If there are more than Size, it returns only the most likely mistakes.
func (s *Shortlist) Transactions() []Transaction {
	if s.Seen <= int64(s.Size) {
		return s.first
	}
	chosen := map[int64]Transaction{}
	statements, rows := s.ranked()
	for round := range maxPerGroup {
		for i := range max(len(statements), len(rows)) {
			for _, keys := range [][]groupKey{statements, rows} {
				if i < len(keys) && round < len(s.groups[keys[i]].largest) && len(chosen) < s.Size {
					e := s.groups[keys[i]].largest[round]
					chosen[e.place] = e.Transaction
				}
			}
		}
	}
	return inLogOrder(chosen)
}

// maxSuspectStatements is how many destructive statements Suspects names.
const maxSuspectStatements = 3

// Suspects returns the transactions that are most likely the mistake, in log order: the rarest destructive statements, and the largest
// update or delete. If there are such statements, a change of one row is ignored. Changes that match the filter only by a foreign key
// cascade are ranked separately, so that they hide no direct change.
func (s *Shortlist) Suspects() []Transaction {
	chosen := map[int64]Transaction{}
	statements, rows := s.ranked()
	for _, key := range statements {
		if e := s.groups[key].largest[0]; len(chosen) < maxSuspectStatements {
			chosen[e.place] = e.Transaction
		}
	}
	alone := len(chosen) == 0
	for _, indirectly := range []Kind{"", Delete, Update} {
		at := slices.IndexFunc(rows, func(key groupKey) bool {
			c := s.groups[key].largest[0].change
			return c.indirect == (indirectly != "") && (!c.indirect || c.Kind == indirectly)
		})
		if at < 0 {
			continue
		}
		// An update seldom cascades, so it is named only for want of another.
		e := s.groups[rows[at]].largest[0]
		if e.change.Destroys && (alone || e.change.Rows > 1) && (indirectly != Update || len(chosen) == 0) {
			chosen[e.place] = e.Transaction
		}
	}
	return inLogOrder(chosen)
}

// inLogOrder returns the transactions sorted by their map keys, which are their positions in the binary log.
func inLogOrder(byPlace map[int64]Transaction) (out []Transaction) {
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		out = append(out, byPlace[place])
	}
	return out
}
