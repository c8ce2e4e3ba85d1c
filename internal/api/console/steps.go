package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
)

// meanings say what a step does for the server that it names. The names of steps are in
// journals and say little to a newcomer.
var meanings = map[promote.Goal]string{
	promote.Revoked:          "receives nothing more from the old master",
	promote.Drained:          "executes all that it received",
	promote.Fed:              "gets what other replicas received",
	promote.Armed:            "acknowledges commits",
	promote.Disarmed:         "no longer acknowledges commits",
	promote.Closed:           "is read-only, and the next master has everything",
	promote.CaughtUp:         "has executed almost everything",
	promote.Writable:         "is writable",
	promote.Published:        "web servers learn the new state",
	promote.Detached:         "no longer has its old source",
	promote.Following:        "replicates from the right source",
	promote.Fenced:           "is cut off from its clients, and read-only",
	promote.Ackers:           "may acknowledge commits",
	promote.Standing:         "changes its place in rotation",
	promote.Seats:            "servers change their roles",
	promote.Released:         "asks again for acknowledgements that commits wait for",
	promote.Received:         "has received almost everything",
	promote.Acks:             "commits wait for so many acknowledgements",
	promote.Saved:            "its errant transactions are saved in the object store",
	promote.Cloned:           "its data is replaced by a clone",
	promote.Awake:            "runs the scheduled events",
	promote.Confirmed:        "its ackers acknowledge a new commit",
	promote.NotHeldElsewhere: "no other server has its errant transactions",
	promote.Burned:           "reserves GTIDs with empty transactions",
	promote.Harmless:         "its errant transactions are read",
	promote.Applying:         "executes what it receives",
	promote.Reconnected:      "connects to its source again",
	promote.Killed:           "its guard kills mysqld",
	promote.Relaxed:          "executes its relay log without a sync for each commit",
	promote.Delayed:          "has its replication delay",
	promote.Dismissed:        "stops sending to a removed host",
	promote.Durable:          "has everything on disk, and syncs each commit again",
	promote.Freed:            "clients can log in again",
}

// MeaningOf is Meaning for a step of which only the line in a log is left.
func MeaningOf(line string) string {
	goal, _, _ := strings.Cut(line, " ")
	return meanings[promote.Goal(goal)]
}

// ownSubject lists the goals whose meaning is a whole sentence. The server is the subject of the others.
var ownSubject = []promote.Goal{promote.Published, promote.Seats, promote.Acks, promote.Saved, promote.Cloned, promote.Confirmed,
	promote.NotHeldElsewhere, promote.Harmless, promote.Killed, promote.Freed}

// PlainStep turns a step's line in a log into words, such as "db1 gets what other replicas received". It returns an unknown line as it is.
func PlainStep(line string) string {
	words, meaning := strings.Fields(line), MeaningOf(line)
	if meaning == "" || len(words) < 2 {
		return cmp.Or(meaning, line)
	}
	servers := strings.ReplaceAll(strings.Trim(words[1], "{},"), ",", ", ")
	if slices.Contains(ownSubject, promote.Goal(words[0])) {
		return servers + ": " + meaning
	}
	return servers + " " + meaning
}

// Meaning says in plain words what a step does.
func Meaning(step promote.Step) string { return meanings[step.Goal] }
