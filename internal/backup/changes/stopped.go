package changes

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// StoppedError says that the server refused a transaction of the binary log.
type StoppedError struct {
	GTID string
	// Statement is the beginning of the transaction's statement, without passwords. Tables are the tables whose rows it changes.
	Statement string
	Tables    []snapshot.TableID
	// Number and Message are the MySQL error.
	Number  int
	Message string
	// Repairable is true if the table's rows are not those that the transaction found, and binlog.Replay.RepairRows would get past that.
	Repairable bool
}

func (e *StoppedError) Error() string {
	var what []string
	if e.Statement != "" {
		what = append(what, e.Statement)
	}
	for _, id := range e.Tables[:min(len(e.Tables), 5)] {
		what = append(what, "rows of "+id.String())
	}
	text := fmt.Sprintf("the server stopped at transaction %s (%s): %s (error %d)", e.GTID, strings.Join(what, ", "), e.Message, e.Number)
	if e.LacksXA() {
		text += ": an XA transaction was prepared when the snapshot was taken, which lacks it, and was ended later"
	}
	return text
}

// LacksXA reports whether the transaction ends an XA transaction that the server does not know.
func (e *StoppedError) LacksXA() bool { return e.Number == 1397 }

// IsTransient reports whether the server ran out of disk, memory or time, or was interrupted, so that another try may succeed.
func (e *StoppedError) IsTransient() bool { return conn.IsTransient(uint16(e.Number)) }

// transaction is the GTID, statement and changed tables of one transaction in the binary log.
type transaction struct {
	gtid      gtidset.Set
	statement event.Query // empty if the transaction has only row events
	tables    []snapshot.TableID
}

// errFound stops a search through the binary log at the wanted transaction. It is no failure.
var errFound = errors.New("the transaction is found")

// findTransaction returns the first transaction of the history that is not in has and satisfies the predicate. The result's gtid is empty
// if there is none.
func (r *replay) findTransaction(ctx context.Context, has gtidset.Set, such func(transaction) bool) (transaction, error) {
	var walker event.Walker
	var t transaction
	err := r.History.Play(ctx, has, func(e binlog.Event) error {
		if e.Begins {
			t = transaction{gtid: e.GTID}
		}
		if err := walker.Walk(e.Raw, t.addEvent); err != nil {
			return fmt.Errorf("transaction %s: %w", t.gtid, err)
		}
		if e.Ends && !has.Contains(t.gtid) && such(t) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return t, nil
	}
	return transaction{}, err
}

// addEvent records in t the statement or table that one of its binary log events names.
func (t *transaction) addEvent(e event.Event) error {
	switch parsed := e.Parsed.(type) {
	case *replication.QueryEvent:
		if q := event.QueryOf(parsed); t.statement.Text == "" && !q.Delimits() {
			t.statement = q
		}
	case *replication.TableMapEvent:
		if id := tableIDOf(parsed); !slices.Contains(t.tables, id) {
			t.tables = append(t.tables, id)
		}
	}
	return nil
}

// redactedStatement returns the beginning of a statement on one line, without passwords and row values.
func redactedStatement(statement string) string {
	words := strings.Fields(strings.ToValidUTF8(sqltext.WithoutValues(sqltext.WithoutSecrets(statement)), "?"))
	if line := []rune(strings.Join(words, " ")); len(line) > 300 {
		return string(line[:300]) + "…"
	}
	return strings.Join(words, " ")
}

// applierErrorNoise matches the parts of an applier's error message that are dropped: the worker, the position in a file that does not
// exist, and the whole statement.
var applierErrorNoise = regexp.MustCompile(
	`(?s)^Worker \d+ failed executing transaction .*?end_log_pos \d+; |\. Query: '.*|; the event's \w+ log .*`)

// newStoppedError returns the error for a transaction that the applier failed at with this MySQL error, without passwords and row values.
func newStoppedError(t transaction, number int, message string) *StoppedError {
	message = sqltext.ErrorWithoutValues(number, applierErrorNoise.ReplaceAllString(message, ""))
	tokens, _ := t.statement.Tokens()
	statement := sqltext.Join(tokens)
	if number == 1064 && sqltext.WithoutSecrets(statement) != statement { // a syntax error quotes the statement
		message = "this version does not know a part of the statement"
	}
	return &StoppedError{GTID: t.gtid.String(), Statement: redactedStatement(statement), Tables: t.tables, Number: number, Message: message}
}
