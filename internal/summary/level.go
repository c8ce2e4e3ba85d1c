package summary

import "slices"

// Level says how much a product needs an operator. The values are a wire format: append, never rename.
type Level string

// The levels.
const (
	NeedsYou   Level = "needs-you"   // an operator has to act
	InProgress Level = "in-progress" // failoverd is at work, and needs nobody
	AtRisk     Level = "at-risk"     // nothing has to be done now, but the product is weaker than it should be
	Unknown    Level = "unknown"     // recent facts do not tell
	Healthy    Level = "healthy"     // writes work, and would return by themselves after the loss of any one host
)

// Levels has all levels, the worst first.
var Levels = []Level{NeedsYou, InProgress, AtRisk, Unknown, Healthy}

func (l Level) worseThan(other Level) bool {
	return slices.Index(Levels, l) < slices.Index(Levels, other)
}

// levelWords has the display text of the levels.
var levelWords = map[Level]string{NeedsYou: "Needs you", InProgress: "In progress", AtRisk: "At risk", Healthy: "Healthy"}

// Word returns the level as people read it.
func (l Level) Word() string {
	if word, known := levelWords[l]; known {
		return word
	}
	return "Unknown"
}

// EnoughWatchers is the smallest cluster that survives the loss of a member.
const EnoughWatchers = 3
