package variables

import (
	"context"
	"regexp"
	"strings"
	"sync"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// run is what this process has learnt about one run of a mysqld. MySQL does not show the value that my.cnf gave to a variable once that
// was set, and performance_schema.variables_info counts SET SESSION as a change too (8.0, 8.4 and 9.7).
type run struct {
	start    string // when mysqld started
	restored string // when a restore last set variables
	// starts are the values that the next start is taken to give. Unsaved marks one that is not known. Means has what was persisted.
	starts topology.Variables
	// changes are those of the latest answer.
	changes map[string]change
}

// runs has the run of each server, by answer.server. A watcher's probes and its doctor share it, so that they say the same.
var runs sync.Map

// recall returns what is known of the run that gave the answer.
func recall(a answer) run {
	if known, is := runs.Load(a.server); is && known.(run).start == a.start {
		return known.(run)
	}
	return run{}
}

// change says when a variable was last set. Other is false if the account that asks did that, as failoverd's does for a rescue.
type change struct {
	At    string
	Other bool
}

// nextStart returns the entry of run.starts for the variable.
func (a answer) nextStart(v Variable, before run) topology.Variable {
	now := topology.Variable{Name: v.Name, Value: a.values[v.Name]}
	if persisted, is := a.persisted[v.Name]; is {
		now.Means = "persisted " + persisted
	}
	set, isSet := a.changes[v.Name]
	isSet = isSet && !v.Alike.Has(fixed)
	known, seen := before.starts.Named(v.Name)
	byRestores, restored := v.When&(Load|Replay|Haste) != 0, a.changes[restoreStamp].At
	// Any session's SET counts as a change of a variable that sessions have too, so only a new value shows that HandBack has set it.
	setByUs := isSet && !set.Other && set != before.changes[v.Name]
	handedBack := known.Means != "" && now.Means == "" && ((v.GlobalOnly && setByUs) || (!v.GlobalOnly && known.Value != now.Value))
	switch {
	case a.isPersisted(v.Name), v.Name == topology.VarCharacterSet && a.isPersisted(topology.VarCollation):
		return now
	case handedBack:
		return now
	case seen && known.Means != now.Means: // SET PERSIST_ONLY or RESET PERSIST
		now.Unsaved = true
		return now
	case !isSet && !known.Unsaved:
		return now
	case seen && (!byRestores || restored == before.restored || !isSet):
		return known
	}
	at := a.statements[v.Name]
	if v.GlobalOnly {
		if at = ""; set.Other {
			at = set.At
		}
	}
	now.Unsaved = at != "" && (!byRestores || at > restored)
	return now
}

// isPersisted reports whether mysqld-auto.cnf has the value that the variable has now.
func (a answer) isPersisted(name string) bool {
	persisted, is := a.persisted[name]
	return is && strings.EqualFold(persisted, a.values[name])
}

// statementsSQL finds the SET GLOBAL statements since the server's start, unless digests are off or their table was full. It reads up to
// 10,000 rows. MySQL 8.0. Privilege: SELECT on performance_schema.
const statementsSQL = `SELECT DIGEST_TEXT, CAST(LAST_SEEN AS CHAR) FROM performance_schema.events_statements_summary_by_digest
 WHERE DIGEST_TEXT LIKE 'SET %GLOBAL %' AND COUNT_STAR > SUM_ERRORS`

// assignment matches the global scope and the name in an assignment, as a digest spells them. Without a scope, the first one holds.
var assignment = regexp.MustCompile("(?:^set|,) (global |@@global \\. )?`?([a-z_0-9]+)`? :?=( default\\b)?")

// readStatements returns answer.statements. resets has the times of those that gave DEFAULT. What cannot be read is no evidence.
func readStatements(ctx context.Context, server conn.Querier) (times, resets map[string]string) {
	times, resets = map[string]string{}, map[string]string{}
	var text, at string
	_ = conn.EachRow(ctx, server, statementsSQL, []any{&text, &at}, func() {
		text = strings.Replace(strings.ToLower(text), "transaction isolation level", "transaction_isolation =", 1)
		for _, match := range assignment.FindAllStringSubmatch(text, -1) {
			if match[1] == "" && !strings.HasPrefix(text, "set global ") {
				continue
			}
			times[match[2]] = max(times[match[2]], at)
			if match[3] != "" {
				resets[match[2]] = max(resets[match[2]], at)
			}
		}
	})
	return times, resets
}
