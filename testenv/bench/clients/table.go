package clients

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// event is a switchover or a kill, with the time until the next one.
type event struct {
	name         string
	kill         bool
	began, ended time.Time
}

// cost is what some events meant for an application.
type cost struct {
	idle, busy     failures
	unknown        int
	skipped, twice int           // writes that the application takes for done, and that the master has not, or more than once
	pause          time.Duration // the longest time without a commit of a busy connection
}

// failures are the errors of some connections.
type failures struct {
	count int
	first string
}

func (f *failures) add(more failures) {
	f.count, f.first = f.count+more.count, cmp.Or(f.first, more.first)
}

// row is the result of one application.
type row struct {
	kind
	switchovers, kills cost
	commits, lost      int
	missed             []error // the aims that it missed
}

// judge holds the transactions of a kind, the busy ones in the order of their ends, against the events and against the master's rows.
func judge(k kind, tried []transaction, events []event, stored map[string]int) row {
	r := row{kind: k}
	miss := func(format string, args ...any) {
		r.missed = append(r.missed, fmt.Errorf("%s: %s", k, fmt.Sprintf(format, args...)))
	}
	for _, e := range events {
		one := costOf(tried, e, stored)
		if e.kill {
			r.kills.add(one)
			continue
		}
		r.switchovers.add(one)
		if one.busy.count > k.kept() {
			miss("%s cost %d errors, and %d are allowed; the first is %q", e.name, one.busy.count, k.kept(), one.busy.first)
		}
		if one.unknown > 0 && k.transport != encrypted {
			miss("%s left %d commits with an unknown outcome", e.name, one.unknown)
		}
	}
	if idle := r.switchovers.idle; idle.count > 0 {
		miss("the switchovers cost idle connections %d errors; the first is %q", idle.count, idle.first)
	}
	if c := r.switchovers; c.skipped+c.twice > 0 {
		miss("in the switchovers %d writes were skipped, and %d were done twice", c.skipped, c.twice)
	}
	var writes ledger.Writes
	for _, t := range tried {
		writes = append(writes, ledger.Write{ID: t.ID, Outcome: t.Outcome.inLedger()})
	}
	verdict := ledger.Judge(writes, nil, writes.Own(slices.Collect(maps.Keys(stored)))) // costOf counts the rows that are there twice
	r.commits, r.lost = verdict.Acked, len(verdict.Lost)
	for _, id := range verdict.Phantom {
		t := tried[slices.IndexFunc(tried, func(t transaction) bool { return t.ID == id })]
		miss("transaction %s is stored, though it failed with %q", id, t.Error)
	}
	if r.lost > 0 {
		miss("%d acknowledged transactions are lost", r.lost)
	}
	return r
}

func costOf(tried []transaction, e event, stored map[string]int) (c cost) {
	lastCommit := e.began
	for _, t := range tried {
		if t.ended.Before(e.began) || t.ended.After(e.ended) {
			continue
		}
		switch {
		case t.Outcome != acknowledged && t.idle:
			c.idle.add(failures{1, t.Error})
		case t.Outcome != acknowledged:
			c.busy.add(failures{1, t.Error})
		case !t.idle:
			c.pause, lastCommit = max(c.pause, t.ended.Sub(lastCommit)), t.ended
		}
		switch {
		case stored[t.ID] > 1:
			c.twice++
		case t.Outcome == ignored && stored[t.ID] == 0:
			c.skipped++
		case t.Outcome == unknown:
			c.unknown++
		}
	}
	return c
}

func (c *cost) add(one cost) {
	c.idle.add(one.idle)
	c.busy.add(one.busy)
	c.unknown, c.skipped, c.twice, c.pause = c.unknown+one.unknown, c.skipped+one.skipped, c.twice+one.twice, max(c.pause, one.pause)
}

// tables are those of the manual: one for the switchovers, and one for the kills.
func tables(rows []row, o options) string {
	text := fmt.Sprintf("Each client has %d busy connections, which rest %s on average after a request.\n"+
		"One that keeps its connections has %[1]d more, which are idle during each event.\n", connections, o.rest)
	if o.switchovers > 0 {
		text += table(fmt.Sprintf("%d switchovers", o.switchovers), rows, func(r row) cost { return r.switchovers })
	}
	if o.kills > 0 {
		text += table(fmt.Sprintf("%d kills", o.kills), rows, func(r row) cost { return r.kills })
	}
	commits, lost := 0, 0
	for _, r := range rows {
		commits, lost = commits+r.commits, lost+r.lost
	}
	return text + fmt.Sprintf("\nOf %d acknowledged commits, %d are lost.\n", commits, lost)
}

func table(title string, rows []row, of func(row) cost) string {
	t := harness.NewTable(title + " | way | errors: idle | busy | unknown commits | writes skipped | done twice | longest pause")
	var idle, perRequest, skipped, twice int
	for _, r := range rows {
		c := of(r)
		t.Rowf("%s, %s | %s | %s | %d | %d | %s | %s | %d ms", r.driver, r.keeps(), r.transport, cell(c.idle.count, r.pooled),
			c.busy.count, c.unknown, cell(c.skipped, r.driver == wpdb), cell(c.twice, r.driver == wpdb), c.pause.Milliseconds())
		idle, skipped, twice = idle+c.idle.count, skipped+c.skipped, twice+c.twice
		if !r.pooled {
			perRequest += c.busy.count
		}
	}
	return fmt.Sprintf("\n%s%s: %d errors of idle connections, %d with a connection for each request, %d writes skipped, %d done twice.\n",
		t, title, idle, perRequest, skipped, twice)
}

// cell is a count, or a dash where the client cannot show one.
func cell(count int, measured bool) string {
	if !measured {
		return "-"
	}
	return strconv.Itoa(count)
}
