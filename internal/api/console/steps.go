package console

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// DescribeStep says what a step does, such as "db4 replicates from db2". It takes the step's line in the logs (promote.Step.String),
// because the history keeps nothing else of it. It returns an unknown line as it is.
func DescribeStep(line string) string {
	s, known := parseStepLine(line)
	if !known {
		return line
	}
	parts := strings.NewReplacer("SERVER", s.server, "SOURCE", cmp.Or(s.source, "its source"), "OTHERS", s.others, "NEED", s.need)
	return parts.Replace(s.template())
}

// StepCause returns a step's error without the step's log line at its start. It adds the server's name if the rest lacks it.
func StepCause(stepError string) string {
	line, cause, _ := strings.Cut(stepError, ": ")
	switch s, known := parseStepLine(line); {
	case !known || cause == "":
		return stepError
	case !strings.Contains(cause, s.server):
		return s.server + ": " + cause
	}
	return cause
}

// StepFailure formats a step's error as "cause (step: what it does)", for texts that do not otherwise name the step.
func StepFailure(stepError string) string {
	line, cause, _ := strings.Cut(stepError, ": ")
	if _, known := parseStepLine(line); !known || cause == "" {
		return stepError
	}
	return cause + " (step: " + DescribeStep(line) + ")"
}

// loggedStep is one step of a plan, such as a failover, parsed from its log line.
type loggedStep struct {
	goal                         promote.Goal      // the kind of step
	server, source, others, need string            // others lists further servers; need is a number of acknowledgements
	standing                     topology.Standing // in rotation, out, in maintenance or quarantined
}

// stepLine matches the log line of a plan's step.
var stepLine = regexp.MustCompile(`^([a-z-]+)(?: ([\w.-]+))?(?: (?:←|with) ([\w.:\[\]-]+))?` + // goal, server, source
	`(?: \{(\S+)\})?(?:, \d+ of \{\S+\}| (\d+))?(?: (in|out|maintenance|quarantined))?$`) // others, need, standing

// parseStepLine parses the log line of a plan's step. known is false if the line is malformed or there is no description for the step.
func parseStepLine(line string) (s loggedStep, known bool) {
	m := stepLine.FindStringSubmatch(line)
	if m == nil {
		return s, false
	}
	s = loggedStep{goal: promote.Goal(m[1]), server: m[2], source: m[3], others: strings.ReplaceAll(m[4], ",", ", "), need: m[5],
		standing: topology.Standing(m[6])}
	return s, s.template() != ""
}

// template returns the sentence that describes the step, with placeholders such as SERVER. It returns "" for an unknown step.
func (s loggedStep) template() string {
	switch {
	case s.goal == promote.Standing:
		return standingTemplates[s.standing]
	case s.goal == promote.Revoked && s.others != "":
		return "SERVER, OTHERS stop receiving from the old master"
	case s.goal == promote.Fed && s.others != "":
		return "SERVER gets what it lacks from OTHERS"
	case s.goal == promote.NotHeldElsewhere && s.others != "":
		return "the journal notes that SERVER skips the errant transactions of OTHERS"
	case s.goal == promote.Ackers && s.others == "":
		return "no replica may acknowledge commits"
	case s.goal == promote.Acks && s.need == "":
		return "SERVER waits for no acknowledgement"
	case s.goal == promote.Delayed && s.need == "":
		return "SERVER replicates without a delay"
	}
	return stepTemplates[s.goal]
}

// stepTemplates describe each goal in plain words, because the goals' names in journals and logs say little to a newcomer.
var stepTemplates = map[promote.Goal]string{
	promote.Revoked:          "SERVER stops receiving from its source",
	promote.Drained:          "SERVER executes all that it received",
	promote.Fed:              "SERVER gets what other replicas received",
	promote.Armed:            "SERVER acknowledges the commits of SOURCE",
	promote.Disarmed:         "SERVER no longer acknowledges commits",
	promote.Closed:           "SERVER becomes read-only, and SOURCE executes the rest",
	promote.CaughtUp:         "SERVER catches up with SOURCE",
	promote.Writable:         "SERVER is writable",
	promote.Published:        "web servers learn the new state",
	promote.Detached:         "SERVER forgets its old source",
	promote.Following:        "SERVER replicates from SOURCE",
	promote.Fenced:           "SERVER is cut off from its clients, and read-only",
	promote.Ackers:           "OTHERS may acknowledge commits",
	promote.Seats:            "servers change their roles",
	promote.Released:         "SERVER asks again for acknowledgements that commits wait for",
	promote.Received:         "SERVER receives what SOURCE has committed",
	promote.Acks:             "each commit at SERVER waits for NEED of its ackers",
	promote.Saved:            "the errant transactions of SERVER are saved in the object store",
	promote.Cloned:           "the data of SERVER is replaced by a clone of SOURCE",
	promote.Awake:            "SERVER runs the scheduled events",
	promote.Confirmed:        "the ackers of SERVER acknowledge a new commit",
	promote.NotHeldElsewhere: "no other server has the errant transactions of SERVER",
	promote.Burned:           "SERVER reserves GTIDs with empty transactions",
	promote.Harmless:         "the errant transactions of SERVER are read",
	promote.Applying:         "SERVER executes what it receives",
	promote.Reconnected:      "SERVER connects to its source again",
	promote.Killed:           "the guard of SERVER kills mysqld",
	promote.Relaxed:          "SERVER executes its relay log without a sync for each commit",
	promote.Delayed:          "SERVER replicates with a delay of NEED s",
	promote.Dismissed:        "SERVER stops sending to the removed OTHERS",
	promote.Skipped:          "SERVER passes over what the master has in no binary log",
	promote.Alike:            "SERVER gets the old master's settings that change results",
	promote.Durable:          "SERVER has everything on disk, and syncs each commit again",
	promote.Freed:            "clients can log in at SERVER again",
	promote.SemiSyncReset:    "semi-sync begins anew at SERVER",
	promote.FeedRunning:      "SERVER replicates from SOURCE of the peer",
	promote.FeedStopped:      "SERVER stops receiving from the peer",
	promote.FeedEnded:        "SERVER executes what it received from the peer, and ends its feed",
	promote.PeerCaughtUp:     "the peer catches up with SERVER",
	promote.HandedOver:       "SERVER becomes read-only, the peer executes the rest, and this site is the standby",
	promote.BatonCommitted:   "SERVER commits the baton, which names the site that may write",
	promote.PeerOpened:       "the master of the peer is writable",
	promote.PeerDrained:      "SERVER executes all that the read-only peer has",
	promote.TakenOver:        "this site gets the right to write, at SERVER",
	promote.SiteFenced:       "this site is fenced",
	promote.SurplusRead:      "the transactions of SERVER that the peer lacks are read",
	promote.PeerClonable:     "the peer can be cloned, with all its rows",
	promote.PeerCloned:       "the data of SERVER is replaced by a clone of the peer",
	promote.Unlinked:         "SERVER stops replicating, so that it gets no test data",
	promote.OpenForTests:     "SERVER is writable, for tests",
	promote.Rejoined:         "this site is the standby, with SERVER as its master",
}

// standingTemplates describe a step that puts a server into rotation or takes it out, by the server's new state.
var standingTemplates = map[topology.Standing]string{
	topology.In:          "SERVER is in rotation",
	topology.Out:         "SERVER is out of rotation",
	topology.Maintenance: "SERVER is in maintenance",
	topology.Quarantined: "SERVER is quarantined",
}
