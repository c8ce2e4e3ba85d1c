package proxy

import (
	"slices"
	"sync"
	"time"
)

// gate sees the bytes of one session before they are passed on. During a hold it shuts at a good moment: from then on the client's bytes
// wait in the proxy. The server's bytes always pass.
type gate struct {
	mu         sync.Mutex
	dialog     dialog
	spoke      time.Time // when bytes passed last
	serverLast bool      // they were the server's
	when       moment
	shut       bool
	waiting    bool // bytes of the client were not let through
}

// moment is when a gate shuts. Each includes those before it.
type moment int

const (
	never       moment = iota
	atBoundary         // the server says that no transaction is open
	atSilence          // that cannot be seen, and nothing was said for a while
	afterAnswer        // the statement has ended, also within a transaction
)

const (
	// silenceAfterAnswer is longer than most applications take between two statements of a transaction.
	silenceAfterAnswer = 25 * time.Millisecond
	// silenceAfterRequest is longer than most statements take. Some commands get no answer: drivers end with COM_STMT_CLOSE.
	silenceAfterRequest = 250 * time.Millisecond
)

// fromClient says whether the bytes may go to the server. If not, they are to be offered again after open.
func (g *gate) fromClient(b []byte, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.when != never {
		// A client that sends ahead never waits for an answer.
		if g.shut = g.shut || g.rests(now) || g.when == afterAnswer && g.dialog.expectsCommand(); g.shut {
			g.waiting = true
			return false
		}
	}
	g.dialog.fromClient(b)
	g.spoke, g.serverLast = now, false
	return true
}

// fromServer notes bytes that go to the client, and says whether they ask for the password itself.
func (g *gate) fromServer(b []byte, now time.Time) (wantsPassword bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dialog.fromServer(b)
	g.spoke, g.serverLast = now, true
	return g.dialog.wantsPassword
}

// shutAt has the gate shut at the next such moment, and says whether it is shut.
func (g *gate) shutAt(when moment, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.when = when
	g.shut = g.shut || g.rests(now)
	return g.shut
}

// rests says whether the moment has come.
func (g *gate) rests(now time.Time) bool {
	switch g.dialog.position() {
	case betweenWork:
		return g.when >= atBoundary
	case inTransaction:
		return g.when >= afterAnswer
	case unknown:
		silence := silenceAfterRequest
		if g.serverLast {
			silence = silenceAfterAnswer
		}
		return g.when >= afterAnswer && g.serverLast || g.when >= atSilence && now.Sub(g.spoke) >= silence
	}
	return false
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.when, g.shut, g.waiting = never, false, false
}

// unusedFor says whether the session has been silent for so long, and shows no sign of a statement or a transaction.
func (g *gate) unusedFor(silence time.Duration, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	at := g.dialog.position()
	return now.Sub(g.spoke) >= silence && (at == betweenWork || at == unknown && g.serverLast)
}

// farewell is the last that a client is sent when its session ends behind a shut gate: the answer to its next command, so that it knows
// that this had no effect. It is empty where a packet could not be put into the stream.
func (g *gate) farewell() []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.shut || !g.dialog.idle() {
		return nil
	}
	packet := errorOf(1, "failoverd: the master changes. This statement was not executed, and an open transaction is rolled back: "+
		"connect again")
	if g.waiting {
		// An error that nobody asked for makes a pool drop the connection at once. It might use it again before it sees the end.
		return slices.Repeat(packet, 2)
	}
	return packet
}
