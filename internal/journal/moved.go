package journal

import (
	"fmt"
	"strings"
	"time"
)

// Moved records how fast the web servers switched to a new master.
type Moved struct {
	Product string `json:"product"`
	Epoch   uint64 `json:"epoch"`
	// Known is the number of web servers that reported before the promotion. Moved is how many of them use the new master.
	Known int `json:"known"`
	Moved int `json:"moved"`
	// HalfMs, MostMs and AllMs are the milliseconds from publishing the config until 50 %, 95 % and all of the web servers had switched. Each
	// is 0 if that share was not reached in time.
	HalfMs int64 `json:"halfMs,omitempty"`
	MostMs int64 `json:"mostMs,omitempty"`
	AllMs  int64 `json:"allMs,omitempty"`
	// Missing names up to MaxMissingNames of the web servers that did not switch.
	Missing []string `json:"missing,omitempty"`
}

// MaxMissingNames limits how many of the web servers that did not switch to a new master are named in the history.
const MaxMissingNames = 20

// String summarizes in one line how many web servers switched, and how fast.
func (m Moved) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d of %d web servers moved to epoch %d", m.Moved, m.Known, m.Epoch)
	for i, part := range []struct {
		what string
		ms   int64
	}{{"half", m.HalfMs}, {"95 %", m.MostMs}, {"all", m.AllMs}} {
		if part.ms > 0 {
			b.WriteString([]string{": ", ", ", ", "}[i])
			fmt.Fprintf(&b, "%s within %s", part.what, time.Duration(part.ms)*time.Millisecond)
		}
	}
	return b.String()
}

// applyRollout records in the history how fast the web servers switched, once for each promotion: a new leader may report it again.
func (s *State) applyRollout(_ *Product, index uint64, c Command) error {
	m := *c.Moved
	for _, e := range s.History {
		if e.Moved != nil && e.Product == m.Product && e.Epoch == m.Epoch {
			return nil
		}
	}
	entry := Entry{ID: index, At: c.At, Product: m.Product, What: "followers", Result: ResultDone, Outcome: string(ResultDone),
		Actor: c.Actor, Why: m.String(), Epoch: m.Epoch, Ms: m.AllMs, Moved: &m}
	if left := m.Known - m.Moved; left > 0 {
		entry.Result, entry.Outcome = ResultFailed, fmt.Sprintf("%d of %d web servers have not moved: %s", left, m.Known,
			strings.Join(m.Missing, ", "))
		if left > len(m.Missing) {
			entry.Outcome += fmt.Sprintf(" and %d more", left-len(m.Missing))
		}
	}
	s.appendHistory(entry)
	return nil
}
