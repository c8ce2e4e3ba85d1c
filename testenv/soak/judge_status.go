package soak

import (
	"fmt"
	"slices"
	"time"
)

// wholeFor is how long a chain must have been whole before a failover must be possible.
const wholeFor = 10 * time.Second

// stretch is a time in which status said the same of one thing. claim is the first of them.
type stretch struct {
	span
	claim claim
}

// stretches returns the ended times after since in which key was the same text, and not empty.
func (cs claims) stretches(since time.Time, key func(claim) string) (all []stretch) {
	for i := 0; i < len(cs); {
		first := cs[i]
		for i < len(cs) && key(cs[i]) == key(first) {
			i++
		}
		if i < len(cs) && key(first) != "" && first.at.After(since) {
			all = append(all, stretch{span{first.at, cs[i].at}, first})
		}
	}
	return all
}

func (s span) length() time.Duration { return s.to.Sub(s.from) }

func (s span) overlaps(other span) bool { return !s.to.Before(other.from) && !other.to.Before(s.from) }

func (s span) String() string {
	return fmt.Sprintf("for %s from %s on", s.length().Round(100*time.Millisecond), s.from.Format(clock))
}

// judgeReadiness finds the first time at which all servers were back and at work, and status still called no failover possible.
func judgeReadiness(said claims, since time.Time, servers int) []string {
	obstacle := func(c claim) string {
		if c.atWork < servers {
			return ""
		}
		return string(c.obstacle)
	}
	for _, s := range said.stretches(since, obstacle) {
		if s.length() >= wholeFor {
			return []string{fmt.Sprintf("all servers were back, and no failover was possible %s: %s", s.span, s.claim.noFailover)}
		}
	}
	return nil
}

// judgeDoubts finds the first doubt without a cause. A doubt lasts as long as a comparison: seconds here, and hours at a terabyte.
// excused is when a cause came, and zero if none did.
func judgeDoubts(said claims, since, excused time.Time) []string {
	for _, s := range said.stretches(since, func(c claim) string { return c.doubt }) {
		if excused.IsZero() || s.from.Before(excused) {
			return []string{fmt.Sprintf("no row was changed by hand and no host lost power, but %s %s", s.claim.doubt, s.span)}
		}
	}
	return nil
}

// judgeAlarms finds the times at which status said "Needs you", and stopped saying so although nobody had just done anything.
func judgeAlarms(said claims, since time.Time, acted []span) (findings []string) {
	needed := func(c claim) string {
		if c.needsYou == "" {
			return ""
		}
		return "needed"
	}
	for _, s := range said.stretches(since, needed) {
		end := span{s.to.Add(-min(standstill, s.length())), s.to}
		if s.length() >= noticed && !slices.ContainsFunc(acted, end.overlaps) {
			findings = append(findings, fmt.Sprintf("status said \"Needs you\" %s, and nobody was needed: %s", s.span, s.claim.needsYou))
		}
	}
	return findings
}
