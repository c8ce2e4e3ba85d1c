package ledger

import (
	"fmt"
	"slices"
	"time"
)

// Verdict is what became of the writes. The lists have the rows' IDs, sorted.
type Verdict struct {
	Acked   int `json:"acked"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	// Lost are acknowledged rows that are missing without a delete.
	Lost []string `json:"lost,omitempty"`
	// Phantom are existing rows whose write certainly failed or never happened.
	Phantom []string `json:"phantom,omitempty"`
	// Duplicated are rows that are there more than once.
	Duplicated []string `json:"duplicated,omitempty"`
	// Resurrected are rows whose deletion was acknowledged and that are there.
	Resurrected []string `json:"resurrected,omitempty"`
}

// Judge compares inserts and deletions with the IDs of a table's rows. Each ID is inserted once and deleted at
// most once, after its insert was acknowledged.
func Judge(inserts, deletions Writes, ids []string) Verdict {
	there, deleted, written := count(ids), map[string]Outcome{}, map[string]bool{}
	for _, d := range deletions {
		deleted[d.ID] = d.Outcome
	}
	var v Verdict
	for _, w := range inserts {
		written[w.ID] = true
		n, deletion := there[w.ID], deleted[w.ID]
		switch w.Outcome {
		case Acked:
			v.Acked++
		case Failed:
			v.Failed++
		default:
			v.Unknown++
		}
		switch {
		case n > 1:
			v.Duplicated = append(v.Duplicated, w.ID)
		case n == 1 && deletion == Acked:
			v.Resurrected = append(v.Resurrected, w.ID)
		case n == 1 && w.Outcome == Failed:
			v.Phantom = append(v.Phantom, w.ID)
		case n == 0 && w.Outcome == Acked && (deletion == "" || deletion == Failed):
			v.Lost = append(v.Lost, w.ID)
		}
	}
	for id := range there {
		if !written[id] {
			v.Phantom = append(v.Phantom, id)
		}
	}
	for _, list := range [][]string{v.Lost, v.Phantom, v.Duplicated, v.Resurrected} {
		slices.Sort(list)
	}
	return v
}

// JudgeRestore compares the rows of a restored server with a history. It must have every write that was acknowledged before
// from, and none that was sent after to, refused, or is of another history.
func JudgeRestore(history Writes, from, to time.Time, ids []string) (findings []string) {
	foreign := map[string]bool{}
	for _, id := range ids {
		foreign[id] = true
	}
	var missing, late, refused, abandoned []string
	for _, w := range history {
		switch there := foreign[w.ID]; {
		case !there && w.Outcome == Acked && w.Known.Before(from):
			missing = append(missing, w.ID+", acknowledged at "+w.Known.Format(time.StampMilli))
		case there && w.Outcome == Failed:
			refused = append(refused, w.ID)
		case there && w.Sent.After(to):
			late = append(late, w.ID+", sent at "+w.Sent.Format(time.StampMilli))
		}
		delete(foreign, w.ID)
	}
	for _, id := range ids {
		if foreign[id] {
			abandoned = append(abandoned, id)
		}
	}
	return slices.Concat(finding("lacks %d acknowledged writes", missing), finding("has %d later writes", late),
		finding("has %d refused writes", refused), finding("has %d writes that its chain lost or abandoned", abandoned))
}

// finding counts the wrong rows and names the first. It is empty without any.
func finding(format string, rows []string) []string {
	if len(rows) == 0 {
		return nil
	}
	return []string{fmt.Sprintf(format+"; first %s", len(rows), rows[0])}
}
