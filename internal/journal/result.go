package journal

import (
	"encoding/json"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
)

// Result is how a plan or event in the history ended. Programs branch on it, never on the text of Entry.Outcome. Values are stored: add new
// ones, never rename.
type Result string

const (
	// ResultDone means that a plan finished, or that backups work.
	ResultDone Result = "done"
	// ResultRolledBack means that a plan was aborted and its undo steps ran.
	ResultRolledBack Result = "taken-back"
	// ResultAborted means that a plan was aborted without undo steps.
	ResultAborted Result = "given-up"
	// ResultSuperseded means that a promotion took effect, or may have, although its plan did not finish.
	ResultSuperseded Result = "overtaken"
	// ResultSkipped means that a recovery was due but was not run.
	ResultSkipped Result = "skipped"
	// ResultFailed means that a backup, a drill or a check failed.
	ResultFailed Result = "failed"
)

// UnmarshalJSON decodes a history entry. For one from the first release, which has no Result, it derives that from the Outcome text.
func (e *Entry) UnmarshalJSON(data []byte) error {
	type plain Entry
	if err := json.Unmarshal(data, (*plain)(e)); err != nil {
		return err
	}
	if e.Result == "" {
		e.Result, e.GaveWay = parseLegacyOutcome(e.Outcome), strings.HasPrefix(e.Outcome, "given up: "+promote.GivesWayPrefix)
	}
	return nil
}

// parseLegacyOutcome derives the Result from the Outcome text of a history entry that the first release wrote.
func parseLegacyOutcome(outcome string) Result {
	switch {
	case outcome == "":
		return ""
	case outcome == "done":
		return ResultDone
	case strings.HasPrefix(outcome, "taken back: "):
		return ResultRolledBack
	case strings.HasPrefix(outcome, "given up: "):
		return ResultAborted
	case strings.HasPrefix(outcome, "overtaken: "):
		return ResultSuperseded
	case strings.HasPrefix(outcome, "skipped: "):
		return ResultSkipped
	}
	return ResultFailed // only copies fail
}
