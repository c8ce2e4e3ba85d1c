package journal

import "fmt"

// Copies is something that happened to the copies of a product and that the history
// keeps: a snapshot that failed, or works again, and every drill.
type Copies struct {
	Product string `json:"product"`
	Server  string `json:"server"` // the one that is copied, or filled by a restore
	// What is "snapshot", "ship", "drill" or "restore"; append, never rename.
	What    string `json:"what"`
	Outcome string `json:"outcome"` // done, or why it failed
	Why     string `json:"why,omitempty"`
	Ms      int64  `json:"ms,omitempty"` // how long it took, milliseconds
}

// sameAsOf is how many of the latest entries are compared. A dump service reports an event again when an answer was
// lost.
const sameAsOf = 20

// copies records an event once. It decides nothing.
func (s *State) copies(p *Product, index uint64, c Command) error {
	e := *c.Copies
	if e.What == "" || e.Outcome == "" {
		return fmt.Errorf("product %s: a backup event without a name or an outcome", e.Product)
	}
	for _, old := range s.History[max(0, len(s.History)-sameAsOf):] {
		if old.Product == e.Product && old.What == e.What && old.Outcome == e.Outcome && old.Why == e.Why && old.Ms == e.Ms &&
			old.To == e.Server {
			return nil
		}
	}
	result := ResultFailed
	if e.Outcome == string(ResultDone) {
		result = ResultDone
	}
	s.record(Entry{ID: index, At: c.At, Product: e.Product, What: e.What, Result: result, Outcome: e.Outcome, Actor: c.Actor,
		Via: c.Via, Why: e.Why, Epoch: p.Chain.Epoch, To: e.Server, Ms: e.Ms})
	return nil
}
