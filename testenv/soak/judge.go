package soak

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/testenv/ledger"
)

const (
	// noticed is how long status must have said "protected" before it is taken at its word.
	noticed = 5 * time.Second
	// standstill is how long writes may stand before status has to name it.
	standstill = 15 * time.Second
)

// claim is what status said from one moment until the next claim.
type claim struct {
	at        time.Time
	protected bool
	// ready says that it called a failover possible.
	ready bool
	// obstacle and noFailover say why not.
	obstacle   promote.Obstacle
	noFailover string
	// atWork counts the servers if it showed all of them at work, and is 0 otherwise.
	atWork int
	// doubt names a doubted server, and needsYou says for what a person was needed. Both are empty otherwise.
	doubt, needsYou string
	// alarmed says that it told of something that stops writes.
	alarmed bool
	unmet   []unmet
	text    string
}

// unmet is a requirement that a server was said to fail.
type unmet struct{ server, requirement string }

// claims are in the order of time.
type claims []claim

// throughout says whether status said something without a break for the time noticed, up to t.
func (cs claims) throughout(t time.Time, said func(claim) bool) bool {
	return cs.until(t, noticed, said)
}

// lasted says whether status has said something for so long by now.
func (cs claims) lasted(d time.Duration, said func(claim) bool) bool {
	return cs.until(time.Now(), d, said)
}

func (cs claims) until(t time.Time, d time.Duration, said func(claim) bool) bool {
	end := sort.Search(len(cs), func(i int) bool { return cs[i].at.After(t) })
	for _, c := range slices.Backward(cs[:end]) {
		if !said(c) {
			return false
		}
		if t.Sub(c.at) >= d {
			return true
		}
	}
	return false
}

func (cs claims) protected(t time.Time) bool {
	return cs.throughout(t, func(c claim) bool { return c.protected })
}

// judgeLedger holds what clients were told against the IDs that the master had at the time read.
func judgeLedger(writes ledger.Writes, ids []string, read time.Time, said claims) (lost int, findings []string) {
	verdict := ledger.Judge(writes, nil, ids)
	var promised ledger.Writes
	for _, w := range writes {
		if _, missing := slices.BinarySearch(verdict.Lost, w.ID); missing && w.Known.Before(read) {
			lost++
			if said.protected(w.Known) {
				promised = append(promised, w)
			}
		}
	}
	if len(promised) > 0 {
		findings = append(findings, fmt.Sprintf("%d writes are lost that were acknowledged while status said protected; first %s, by %s at %s",
			len(promised), promised[0].ID, promised[0].Server, promised[0].Known.Format(clock)))
	}
	if n := len(verdict.Phantom); n > 0 {
		findings = append(findings, fmt.Sprintf("%d writes that were refused are there; first %s", n, verdict.Phantom[0]))
	}
	return lost, findings
}

// judgeStandstills finds the first time at which web servers had tried in vain for long, and status did not tell.
func judgeStandstills(writes ledger.Writes, said claims) []string {
	var since time.Time
	for _, w := range writes {
		switch {
		case w.Client != web:
		case served(w) && w.Known.Sub(w.Sent) <= hasty:
			since = time.Time{}
		case since.IsZero():
			since = w.Sent
		case w.Sent.Sub(since) >= standstill+noticed && said.throughout(w.Sent, func(c claim) bool { return !c.alarmed }):
			return []string{fmt.Sprintf("writes stood from %s on, and at %s status did not name it", since.Format(clock), w.Sent.Format(clock))}
		}
	}
	return nil
}
