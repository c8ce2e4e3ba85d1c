package main

import (
	"fmt"
	"strings"
	"time"
)

// event is a switchover or a kill, with the time until the next one.
type event struct {
	name         string
	kill         bool
	began, ended time.Time
}

// cost is what some events meant for an application.
type cost struct {
	errors, mostInOne, unknown int
	pause                      time.Duration // the longest time without a commit
	firstError                 string
}

// row is the result of one application.
type row struct {
	kind
	switchovers, kills cost
	commits, lost      int
	missed             []error // the aims that it missed
}

// judge holds an application's transactions, in the order of their ends, against the events and against what the master has.
func judge(k kind, tried []transaction, events []event, stored map[string]bool) row {
	r := row{kind: k}
	miss := func(format string, args ...any) {
		r.missed = append(r.missed, fmt.Errorf("%s: %s", k, fmt.Sprintf(format, args...)))
	}
	allowed := 0
	if k.pooled {
		allowed = connections
	}
	for _, e := range events {
		one := costOf(tried, e)
		if e.kill {
			r.kills.add(one)
			continue
		}
		r.switchovers.add(one)
		if one.errors > allowed {
			miss("%s cost %d errors, and %d are allowed; the first is %q", e.name, one.errors, allowed, one.firstError)
		}
		if one.unknown > 0 && k.transport != encrypted {
			miss("%s left %d commits with an unknown outcome", e.name, one.unknown)
		}
	}
	for _, t := range tried {
		switch {
		case t.Outcome == failed && stored[t.ID]:
			miss("transaction %s is stored, though it failed with %q", t.ID, t.Error)
		case t.Outcome == acknowledged && !stored[t.ID]:
			r.lost++
		}
		if t.Outcome == acknowledged {
			r.commits++
		}
	}
	if r.lost > 0 {
		miss("%d acknowledged transactions are lost", r.lost)
	}
	return r
}

func costOf(tried []transaction, e event) (c cost) {
	lastCommit := e.began
	for _, t := range tried {
		switch {
		case t.ended.Before(e.began) || t.ended.After(e.ended):
		case t.Outcome == acknowledged:
			c.pause, lastCommit = max(c.pause, t.ended.Sub(lastCommit)), t.ended
		default:
			if c.errors++; c.errors == 1 {
				c.firstError = t.Error
			}
			if t.Outcome == unknown {
				c.unknown++
			}
		}
	}
	return c
}

func (c *cost) add(one cost) {
	c.errors, c.unknown = c.errors+one.errors, c.unknown+one.unknown
	c.mostInOne, c.pause = max(c.mostInOne, one.errors), max(c.pause, one.pause)
}

// table is that of the manual.
func table(rows []row, o options) string {
	var b strings.Builder
	const columns = "errors | most in one | unknown commits | longest pause"
	fmt.Fprintf(&b, "Each client has %d connections, which rest %s on average after a request.\n\n", connections, o.rest)
	fmt.Fprintf(&b, "| client | way | %d switchovers: %s | %d kills: %[2]s | commits | lost |\n", o.switchovers, columns, o.kills)
	b.WriteString("|---|---|" + strings.Repeat("--:|", 10) + "\n")
	for _, r := range rows {
		fmt.Fprintf(&b, "| %s, %s | %s |", r.driver, r.keeps(), r.transport)
		for _, c := range []cost{r.switchovers, r.kills} {
			fmt.Fprintf(&b, " %d | %d | %d | %d ms |", c.errors, c.mostInOne, c.unknown, c.pause.Milliseconds())
		}
		fmt.Fprintf(&b, " %d | %d |\n", r.commits, r.lost)
	}
	return b.String()
}
