package proxy

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestLogReaderHoldsUpNothing(t *testing.T) {
	event := say(inCommand, "\x00"+strings.Repeat("x", netBuffer))
	registered := slices.Concat(used, []turn{ask("\x15x"), say(betweenTransactions, okWith(2))})
	for name, c := range map[string]struct {
		turns []turn
		reads bool
	}{
		"by position":           {slices.Concat(used, []turn{ask("\x12x"), event}), true},
		"by GTIDs":              {slices.Concat(used, []turn{ask("\x1ex"), event, event}), true},
		"before any event":      {slices.Concat(used, []turn{ask("\x1ex")}), true},
		"as a replica":          {slices.Concat(registered, []turn{ask("\x1ex"), event}), true},
		"that acknowledges":     {slices.Concat(registered, []turn{ask("\x1ex"), event, ask("\xefx"), event}), true},
		"without the privilege": {slices.Concat(used, []turn{ask("\x12x"), say(unknown, "\xff\xcb\x04"), ask("\x03UPDATE")}), false},
		"a result is no log":    {slices.Concat(used, []turn{ask("\x03SELECT"), say(inCommand, "\x01", column, eofWith(2)), event}), false},
	} {
		now := time.Now()
		g := gateAfter(t, now, c.turns)
		assert.Equal(t, c.reads, g.workEndedSince(now, now), "%s: a restart does not wait", name)
		assert.Equal(t, c.reads, g.statementAge(now.Add(time.Millisecond)) == 0, "%s: nobody cancels it", name)
		assert.Equal(t, c.reads, g.endAt(never, now), "%s: a switchover closes it, however young", name)
	}
}

func TestSwitchoverDoesNotWaitForAnEndlessAnswerUnderTLS(t *testing.T) {
	const second = time.Second
	data, ping := strings.Repeat("x", netBuffer), []byte("\x17\x03\x03\x00\x16"+strings.Repeat("x", 22))
	for name, c := range map[string]struct {
		answers []time.Duration // when the server sends, after the request
		ping    bool            // the client sends a ping before the last of them
		waits   bool
	}{
		"a binary log":                 {answers: []time.Duration{0, second, 2 * second}},
		"a result that has just begun": {answers: []time.Duration{0, second}, waits: true},
		"a slow statement's result":    {answers: []time.Duration{9 * second}, waits: true},
		"a pool has just checked it":   {answers: []time.Duration{0, 9 * second}, ping: true, waits: true},
	} {
		asked := time.Now()
		s := newSession(nil, "db1")
		for _, one := range unseenBusy {
			if one.server {
				s.gate.fromServer(one.bytes, asked)
			} else {
				s.gate.fromClient(one.bytes, asked)
			}
		}
		now := asked
		for i, after := range c.answers {
			if now = asked.Add(after); c.ping && i == len(c.answers)-1 {
				s.gate.fromClient(ping, now)
			}
			s.gate.fromServer([]byte(data), now)
		}
		assert.Equal(t, !c.waits, s.endAt(whenIdle, now), name)
		assert.False(t, s.isCut(), "%s: it may be a dump, which goes on if the switchover is rolled back", name)
	}
}
