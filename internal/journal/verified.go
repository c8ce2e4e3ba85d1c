package journal

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// SetVerification is the command that stores the result of comparing the replicas' data with the master's.
type SetVerification struct {
	Product      string       `json:"product"`
	Verification Verification `json:"verification"`
	// Doubts has each server's "data may be wrong" flag from before the comparison, by name. The comparison can clear only these flags.
	Doubts map[string]topology.Suspicion `json:"doubts,omitempty"`
	// Asked is true for a comparison of a part that a person has asked for.
	Asked bool `json:"asked,omitempty"`
}

// applyVerification stores a data comparison, and sets or clears each server's "data may be wrong" flag. A comparison from before the
// latest promotion changes no flag.
func (s *State) applyVerification(p *Product, index uint64, c Command) error {
	v := c.Verified.Verification
	if p.Verification != nil && p.Verification.Began.Equal(v.Began) { // proposed again after a lost answer
		return nil
	}
	p.Verification, p.VerifyCheckpoint, p.VerifiedPart = &v, nil, nil
	s.appendHistory(v.entry(index, c, compared))
	if v.Epoch != p.Chain.Epoch {
		return nil
	}
	results := map[string]ComparedReplica{}
	for _, r := range v.Replicas {
		results[r.Server] = r
	}
	allEqual := v.Stopped == "" && len(v.Replicas) > 0 && !slices.ContainsFunc(v.Replicas, func(r ComparedReplica) bool {
		return !r.liftsDoubt()
	})
	p.Chain.UpdateServers(func(server *topology.Server) {
		r := results[server.Name]
		r.recordUnproved(server, nil)
		equal := r.liftsDoubt() || server.Name == v.Master && allEqual
		before, doubted := c.Verified.Doubts[server.Name]
		if r.Why != "" && (server.Uncompared || server.Doubt != nil && server.Doubt.Surplus) { // the tables that it did not reach
			r.Surplus = true
		}
		if r.Result != "" && (r.Why == "" || r.Result == DataDiffers) { // a table that cannot be compared is no reason to start over
			// A replica of one whose objects differ is doubted in the midst of the comparison, and awaits another.
			doubtedSince := server.Doubt != nil && !sameDoubt(server.Doubt, before) && r.Result != DataDiffers
			if (server.Uncompared || server.Unchecked != "") && !doubtedSince {
				server.Uncompared, server.Unchecked = false, r.uncheckedTables()
			}
			if c.Format == 0 { // a replay of the log of 0.7.0 must give what its snapshots have
				server.Unchecked = ""
			}
			if sameDoubt(server.Doubt, before) {
				server.Doubt = server.Doubt.Compared()
			}
		}
		switch {
		case r.Result == DataDiffers:
			server.Doubt = v.doubt(r, c.At)
		case equal && doubted && sameDoubt(server.Doubt, before):
			server.Doubt = nil
		}
	})
	return nil
}

// doubt returns the doubt about r, a replica that differs.
func (v Verification) doubt(r ComparedReplica, at time.Time) *topology.Suspicion {
	doubt := &topology.Suspicion{Why: "its data differs from that of " + v.Master + r.differingTables(), Since: at, Differs: true,
		Surplus: r.Surplus}
	for _, other := range v.Replicas {
		if other.liftsDoubt() {
			doubt.Spares = append(doubt.Spares, other.Server)
		}
	}
	return doubt
}

// entry returns the comparison's entry in the history.
func (v Verification) entry(index uint64, c Command, what string) Entry {
	entry := Entry{ID: index, At: c.At, Product: c.ProductName(), What: what, Actor: c.Actor, Via: c.Via, Epoch: v.Epoch,
		Result: ResultDone, Outcome: string(ResultDone), Why: v.Summary(), Ms: v.Ended.Sub(v.Began).Milliseconds()}
	if v.Result() != DataEqual {
		entry.Result, entry.Outcome = ResultFailed, "data "+string(v.Result())
	}
	return entry
}

// sameDoubt reports whether a server's "data may be wrong" flag (now) is still the same as before.
func sameDoubt(now *topology.Suspicion, before topology.Suspicion) bool {
	return now != nil && now.Since.Equal(before.Since) && now.Why == before.Why
}

// compared is the name of a comparison's entry in the history.
const compared = "verify"

// Compares reports whether the entry records a comparison of the data.
func (e Entry) Compares() bool { return e.What == compared }
