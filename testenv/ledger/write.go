// Package ledger answers "was an acknowledged write lost?" for the demo, the tests and the benchmarks. A Writer inserts rows and records
// what the client was told of each. Judge compares that with the rows of a server, and SameData compares two servers. A Bank updates rows,
// and answers "was an acknowledged write overwritten by an older one?". The package must not take failoverd's word for what was lost.
package ledger

import (
	"errors"
	"net"
	"slices"
	"time"

	"github.com/go-sql-driver/mysql"
)

// Outcome is what a client knows of a transaction.
type Outcome string

// The outcomes.
const (
	// Acked: the server said that it is committed.
	Acked Outcome = "acked"
	// Failed: it is certainly not committed.
	Failed Outcome = "failed"
	// Unknown: no answer came, or one that may follow a commit.
	Unknown Outcome = "unknown"
)

// uncertain are the MySQL errors that may come after a commit: shutdown, offline mode, a killed or interrupted
// statement, and errors of the commit itself.
var uncertain = []uint16{1053, 1180, 1317, 1598, 3032, 3100, 3101}

// OutcomeOf classifies the error of an autocommitted statement, or of a COMMIT. Only a refusal by the server,
// or a connection that never came about, is a certain no.
func OutcomeOf(err error) Outcome {
	var refused *mysql.MySQLError
	var dial *net.OpError
	switch {
	case err == nil:
		return Acked
	case errors.As(err, &refused) && !slices.Contains(uncertain, refused.Number):
		return Failed
	case errors.As(err, &dial) && dial.Op == "dial":
		return Failed
	}
	return Unknown
}

// Write is one insert, or one deletion, of a row with an ID of its own.
type Write struct {
	ID     string `json:"id"`
	Client string `json:"client"`
	// Server is the name of the server that it was sent to.
	Server string `json:"server"`
	// Epoch and Version are those of the config that the client used, 0 when it follows none.
	Epoch   uint64    `json:"epoch,omitempty"`
	Version uint64    `json:"version,omitempty"`
	Sent    time.Time `json:"sent"`
	// Known is when the client got its answer or gave up. It is zero while the client waits.
	Known   time.Time `json:"known"`
	Outcome Outcome   `json:"outcome"`
	Error   string    `json:"error,omitempty"`
}

// Writes is a ledger.
type Writes []Write

// Where returns the writes for which keep is true.
func (ws Writes) Where(keep func(Write) bool) Writes {
	return slices.DeleteFunc(slices.Clone(ws), func(w Write) bool { return !keep(w) })
}

// Acked returns the acknowledged writes.
func (ws Writes) Acked() Writes { return ws.Where(func(w Write) bool { return w.Outcome == Acked }) }

// Errors returns the writes that ended with an error.
func (ws Writes) Errors() Writes { return ws.Where(func(w Write) bool { return w.Error != "" }) }

// Among returns the writes whose rows are in ids.
func (ws Writes) Among(ids []string) Writes {
	there := count(ids)
	return ws.Where(func(w Write) bool { return there[w.ID] > 0 })
}

// Own returns ids without the rows that other clients wrote.
func (ws Writes) Own(ids []string) []string {
	written := map[string]bool{}
	for _, w := range ws {
		written[w.ID] = true
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return !written[id] })
}

// Outage is the longest time between two acknowledgements, of those that end after the event. It is 0 when there is none.
func (ws Writes) Outage(event time.Time) (longest time.Duration) {
	acked := ws.Acked()
	slices.SortFunc(acked, func(a, b Write) int { return a.Known.Compare(b.Known) })
	for i := 1; i < len(acked); i++ {
		if !acked[i].Known.Before(event) {
			longest = max(longest, acked[i].Known.Sub(acked[i-1].Known))
		}
	}
	return longest
}

// count returns how often each ID occurs.
func count(ids []string) map[string]int {
	n := map[string]int{}
	for _, id := range ids {
		n[id]++
	}
	return n
}
