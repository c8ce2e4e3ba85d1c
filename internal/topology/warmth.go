package topology

import "fmt"

// Warmth says how much of the master's buffer pool the candidate has in its own. No failover depends on it.
type Warmth struct {
	Server string `json:"server"`
	// Percent is nil if it is not known.
	Percent *int `json:"percent,omitempty"`
	Cold    bool `json:"cold,omitempty"`
	// Kept is true if failoverd keeps it warm. Filling is true while failoverd or MySQL is bringing pages in.
	Kept    bool `json:"kept,omitempty"`
	Filling bool `json:"filling,omitempty"`
	// Problem says why it is not known, or why it is not warmed.
	Problem string `json:"problem,omitempty"`
}

// Caution returns a sentence about a candidate that is cold, or cannot be kept warm as the policy asks. Otherwise it returns "".
func (w *Warmth) Caution() string {
	if w != nil && w.Percent == nil && w.Kept {
		return w.Unknown()
	} else if w == nil || !w.Cold {
		return ""
	}
	remedy := "its innodb_buffer_pool_size may be too small, or other reads fill it"
	switch {
	case w.Filling:
		remedy = "it is being warmed, while its applier keeps up"
	case !w.Kept:
		remedy = `"warmCandidate: true" in the inventory keeps it warm, in mode auto`
	case w.Problem != "":
		remedy = w.Problem
	}
	return fmt.Sprintf("candidate %s is cold, and would be a slow master at first: its buffer pool has %d %% of the master's pages; %s",
		w.Server, *w.Percent, remedy)
}

// Unknown returns a sentence about a comparison that has failed, or "".
func (w *Warmth) Unknown() string {
	if w == nil || w.Percent != nil {
		return ""
	}
	return fmt.Sprintf("whether candidate %s is warm is unknown: %s", w.Server, w.Problem)
}
