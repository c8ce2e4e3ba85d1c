package journal

import "fmt"

// Copies is the command that records a backup event in the history: a backup that failed or works again, a drill, or a restore.
type Copies struct {
	Product string `json:"product"`
	Server  string `json:"server"` // the server that is backed up or restored
	// What is "snapshot" (full backup), "ship" (binlog upload), "drill" or "restore". Never rename these stored values.
	What    string `json:"what"`
	Outcome string `json:"outcome"` // "done", or why the operation failed
	Why     string `json:"why,omitempty"`
	Ms      int64  `json:"ms,omitempty"` // the duration in milliseconds
}

// duplicateWindow is how many history entries are searched for a duplicate backup event. Backup daemons resend after a lost reply.
const duplicateWindow = 20

// applyBackupEvent records a backup event in the history, unless it is a duplicate. Nothing else changes.
func (s *State) applyBackupEvent(p *Product, index uint64, c Command) error {
	e := *c.BackupEvent
	if e.What == "" || e.Outcome == "" {
		return fmt.Errorf("product %s: a backup event without a name or an outcome", e.Product)
	}
	for _, old := range s.History[max(0, len(s.History)-duplicateWindow):] {
		if old.Product == e.Product && old.What == e.What && old.Outcome == e.Outcome && old.Why == e.Why && old.Ms == e.Ms &&
			old.To == e.Server {
			return nil
		}
	}
	result := ResultFailed
	if e.Outcome == string(ResultDone) {
		result = ResultDone
	}
	s.appendHistory(Entry{ID: index, At: c.At, Product: e.Product, What: e.What, Result: result, Outcome: e.Outcome, Actor: c.Actor,
		Via: c.Via, Why: e.Why, Epoch: p.Chain.Epoch, To: e.Server, Ms: e.Ms})
	return nil
}

// The chores that remove binary logs. Recent ones are of the last day, newer than the last snapshot, or kept for a reader that is away.
const (
	PurgeOfLogs       = "purge-logs"
	PurgeOfRecentLogs = "purge-recent-logs"
	RepairOfLogs      = "repair-logs"
)

// Chore returns the command that records an action at a server that needs no plan. It has the form of a backup event, which watchers of
// all releases put into the history.
func Chore(product, server, what, why string, failure error) Command {
	e := Copies{Product: product, Server: server, What: what, Why: why, Outcome: string(ResultDone)}
	if failure != nil {
		e.Outcome = "failed: " + failure.Error()
	}
	return Command{BackupEvent: &e}
}
