package errant

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// EngineSource is a Log that can also look up a table's storage engine.
type EngineSource interface {
	Log
	// Engine is the storage engine of a table as it is now, empty when there is no such table.
	Engine(ctx context.Context, schema, table string) (string, error)
}

// FindDataChange reads the transactions of set from the server's binary log, and describes the first that may have changed data or
// schema. It returns "" if all are harmless. A read-only server logs harmless ones by itself: FLUSH, ANALYZE, and the emptying of a
// MEMORY table after a restart (MySQL manual, "Replication and MEMORY Tables"). So is what failoverd writes by itself. A transaction
// that is not known to be harmless, or is no longer in the log, counts as a change. Without a change, empty holds the transactions of other
// servers that have no content in this log.
func FindDataChange(ctx context.Context, source EngineSource, set gtidset.Set) (what string, empty gtidset.Set, err error) {
	return findChange(ctx, source, set, false)
}

// FindClientWrite is FindDataChange for a managed database, whose vendor's own writes do not count.
func FindClientWrite(ctx context.Context, source EngineSource, set gtidset.Set) (what string, err error) {
	what, _, err = findChange(ctx, source, set, true)
	return what, err
}

func findChange(ctx context.Context, source EngineSource, set gtidset.Set, managed bool) (what string, empty gtidset.Set, err error) {
	facts, err := source.Status(ctx)
	if err != nil {
		return "", empty, err
	}
	if gone := set.Minus(facts.Executed.Minus(facts.Purged)); !gone.Empty() {
		return fmt.Sprintf("%s is not in its binary log any more", gone), empty, nil
	}
	j := &changeFinder{ctx: ctx, source: source, parser: replication.NewBinlogParser(), wanted: set, managed: managed}
	if err := source.ReadBinlog(ctx, facts.Executed.Minus(set).Union(facts.Purged), j.handleEvent); err != nil {
		return "", empty, err
	}
	if left := set.Minus(j.found); j.what == "" && (j.open || !left.Empty()) {
		return fmt.Sprintf("%s is not whole in its binary log", left.Union(j.gtid)), empty, nil
	}
	return j.what, set.Minus(j.filled).WithoutServer(facts.UUID), nil
}

// changeFinder scans binary log events for the first one that may have changed data or schema.
type changeFinder struct {
	ctx     context.Context // the context of the FindDataChange call
	source  EngineSource
	managed bool // writes to VendorTables are harmless
	stream  event.BoundaryTracker
	parser  *replication.BinlogParser
	wanted  gtidset.Set // the transactions to examine
	found   gtidset.Set // those of wanted that were seen
	filled  gtidset.Set // those of found that have a statement or rows

	gtid gtidset.Set // the current transaction
	open bool        // the current transaction is wanted and has not ended
	what string      // describes the first change found
}

// handleEvent processes one raw event, and reports whether more are needed.
func (j *changeFinder) handleEvent(raw []byte) (more bool, err error) {
	step, err := j.stream.Next(raw)
	switch {
	case err != nil:
	case step.Begins:
		if j.gtid, j.open = step.GTID, j.wanted.Contains(step.GTID); j.open {
			j.found = j.found.Union(j.gtid)
		}
	case step.Format, j.open && !step.Artificial:
		err = j.classifyEvent(raw, step.Ends)
	}
	j.open = j.open && !step.Ends
	return err == nil && j.what == "" && (j.open || !j.found.Contains(j.wanted)), err
}

// classifyEvent describes the event in j.what, unless it is harmless. last is true if the event ends its transaction. A harmless
// transaction is one harmless statement, or has nothing but write probes between BEGIN and COMMIT.
func (j *changeFinder) classifyEvent(raw []byte, last bool) error {
	if event.Type(raw) == replication.TRANSACTION_PAYLOAD_EVENT && len(raw) > maxOwnPayload {
		j.what = fmt.Sprintf("%s: a compressed transaction", j.gtid)
		return nil
	}
	e, err := j.parser.Parse(raw)
	if err != nil {
		return fmt.Errorf("binary log: %w", err)
	}
	return j.classify(e, last)
}

// classify is classifyEvent for a parsed event, which may be part of a compressed transaction.
func (j *changeFinder) classify(e *replication.BinlogEvent, last bool) (err error) {
	if j.managed && isVendorEvent(e) {
		return nil
	}
	switch parsed := e.Event.(type) {
	case *replication.FormatDescriptionEvent, *replication.XIDEvent, *replication.RowsQueryEvent:
	case *replication.TransactionPayloadEvent:
		for i := 0; i < len(parsed.Events) && err == nil && j.what == ""; i++ {
			err = j.classify(parsed.Events[i], false)
		}
	case *replication.QueryEvent:
		q := event.QueryOf(parsed)
		if !q.Delimits() {
			j.filled = j.filled.Union(j.gtid)
		}
		harmless := q.Delimits() || isOwnStatement(q)
		if !harmless && last {
			harmless, err = j.isHarmless(q)
		}
		if !harmless { // two words tell what it is, and never a password
			j.what = fmt.Sprintf("%s: %s", j.gtid, sqltext.Join(q.Head(2)))
		}
	case *replication.TableMapEvent:
		if !isHeartbeatTable(parsed) {
			j.what = fmt.Sprintf("%s: rows of %s.%s", j.gtid, parsed.Schema, parsed.Table)
		}
	case *replication.RowsEvent:
		j.filled = j.filled.Union(j.gtid)
		if !isWriteProbe(parsed) {
			j.what = fmt.Sprintf("%s: rows added to or removed from %s.%s", j.gtid, parsed.Table.Schema, parsed.Table.Table)
		}
	default:
		j.what = fmt.Sprintf("%s: an event of type %s", j.gtid, e.Header.EventType)
	}
	return err
}

// Regexp fragments for recognizing FLUSH, ANALYZE and OPTIMIZE statements.
const (
	ident          = `[\w$]+`
	table          = ident + `(?: \. ` + ident + `)?`
	tables         = table + `(?: , ` + table + `)*`
	noBinlogOption = `(?:(?:NO_WRITE_TO_BINLOG|LOCAL) )?`
	option         = `(?:(?:(?:BINARY|ENGINE|ERROR|GENERAL|SLOW|RELAY) )?LOGS|PRIVILEGES|STATUS|USER_RESOURCES|OPTIMIZER_COSTS|HOSTS)`
)

// The statements that change neither rows nor definitions, as words with one blank between them (MySQL manual, "FLUSH
// Statement", "ANALYZE TABLE Statement", "OPTIMIZE TABLE Statement"). REPAIR is not one of them: it may drop rows. The
// expressions are compiled on first use, because that takes longer than everything else at a command's start.
var harmlessSQL = sync.OnceValue(func() []*regexp.Regexp {
	return []*regexp.Regexp{
		regexp.MustCompile(`^(?i:FLUSH ` + noBinlogOption + option + `(?: , ` + option + `)*)$`),
		regexp.MustCompile(`^(?i:FLUSH ` + noBinlogOption + `TABLES?(?: ` + tables + `)?(?: WITH READ LOCK| FOR EXPORT)?)$`),
		regexp.MustCompile(`^(?i:ANALYZE ` + noBinlogOption + `TABLES? ` + tables + `(?: (?:UPDATE|DROP) HISTOGRAM ON .*)?)$`),
		regexp.MustCompile(`^(?i:OPTIMIZE ` + noBinlogOption + `TABLES? ` + tables + `)$`),
	}
})

// emptyingSQL matches the statement that a server logs for a MEMORY table after a restart. It is a DELETE before 8.0.22.
var emptyingSQL = regexp.MustCompile(`^(?:TRUNCATE TABLE|DELETE FROM) ` + ident + ` \. ` + ident + `$`)

// isHarmless reports whether a statement is known to change neither data nor schema.
func (j *changeFinder) isHarmless(q event.Query) (bool, error) {
	tokens, certain := q.Tokens()
	if !certain {
		return false, nil
	}
	words := normalizeTokens(tokens)
	for _, one := range harmlessSQL() {
		if one.MatchString(words) {
			return true, nil
		}
	}
	if !emptyingSQL.MatchString(words) {
		return false, nil
	}
	engine, err := j.source.Engine(j.ctx, tokens[2].Name(), tokens[4].Name())
	return engine == "MEMORY", err
}

// normalizeTokens joins tokens with single spaces. A quoted or non-ASCII name becomes an underscore, and a string becomes a quote.
func normalizeTokens(tokens []sqltext.Token) string {
	words := make([]string, len(tokens))
	for i, t := range tokens {
		switch {
		case t.Kind == sqltext.Literal:
			words[i] = "'"
		case t.Kind == sqltext.QuotedName, strings.ContainsFunc(t.Text, func(r rune) bool { return r >= utf8.RuneSelf }):
			words[i] = "_"
		default:
			words[i] = t.Text
		}
	}
	return strings.Join(words, " ")
}
