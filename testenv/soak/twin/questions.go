package twin

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
)

// Topic is a group of questions.
type Topic int

// The topics.
const (
	Data     Topic = iota // rows, definitions, stored programs, grants and logins: what a backup holds
	Times                 // the time zone tables
	Settings              // what my.cnf decides
)

// Asked is a server that is held against the twin.
type Asked struct {
	*testenv.Server
	// Dial reaches its port as the application would. It may be nil.
	Dial testenv.DialFunc
}

// answers has the lines of each question's answer, sorted. MySQL's refusal is an answer too.
type answers map[string][]string

// Differences returns one line for each question that a server answers otherwise than the twin. Nobody may write meanwhile. The twin's own
// tables choose the questions, so the server may have more.
func (t *Twin) Differences(ctx context.Context, s Asked, topics ...Topic) ([]string, error) {
	queries, err := t.queries(ctx, topics)
	if err != nil {
		return nil, err
	}
	want, err := t.ask(ctx, Asked{Server: t.server}, queries, topics)
	if err != nil {
		return nil, err
	}
	got, err := t.ask(ctx, s, queries, topics)
	if err != nil {
		return nil, err
	}
	return differences(want, got), nil
}

func differences(want, got answers) (all []string) {
	for _, question := range slices.Sorted(maps.Keys(want)) {
		missing, extra := without(want[question], got[question]), without(got[question], want[question])
		if len(missing)+len(extra) > 0 {
			all = append(all, fmt.Sprintf("%.100s: only the twin says %s, and only it says %s", question, sample(missing), sample(extra)))
		}
	}
	return all
}

func without(all, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(line string) bool {
		_, found := slices.BinarySearch(sorted, line)
		return found
	})
}

func sample(lines []string) string {
	switch len(lines) {
	case 0:
		return "nothing"
	case 1:
		return fmt.Sprintf("%.300q", lines[0])
	}
	return fmt.Sprintf("%.300q and %d more", lines[0], len(lines)-1)
}

// dataSQL makes the questions about all that the twin has. It leaves out the time of a write, which is not the same at the twin.
const dataSQL = `SELECT CONCAT('SELECT /* ', TABLE_NAME, ' */ ', GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION), ' FROM shop.', TABLE_NAME)
		FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'shop' AND DATA_TYPE <> 'timestamp' GROUP BY TABLE_NAME
	UNION ALL SELECT CONCAT('SHOW CREATE TABLE shop.', TABLE_NAME) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'shop'`

var programsSQL = []string{
	`SELECT /* routines */ ROUTINE_NAME, DEFINER, SQL_MODE, ROUTINE_DEFINITION FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = 'shop'`,
	`SELECT /* triggers */ TRIGGER_NAME, DEFINER, SQL_MODE, ACTION_STATEMENT FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop'`,
}

// queries returns the questions that root asks.
func (t *Twin) queries(ctx context.Context, topics []Topic) (queries []string, err error) {
	if slices.Contains(topics, Times) {
		t.asked++
		queries = append(queries, fmt.Sprintf("SELECT CONVERT_TZ('2020-06-01 12:00:00', '+00:00', 'Shop/%d')", t.asked%Zones+1))
	}
	if slices.Contains(topics, Settings) {
		queries = append(queries, "SELECT @@binlog_expire_logs_seconds")
	}
	if !slices.Contains(topics, Data) {
		return queries, nil
	}
	conn, end, err := session(ctx, t.server)
	if err != nil {
		return nil, err
	}
	defer end()
	tables, err := lines(ctx, conn, dataSQL)
	return slices.Concat(queries, tables, programsSQL), err
}

func (t *Twin) ask(ctx context.Context, s Asked, queries []string, topics []Topic) (answers, error) {
	said := answers{}
	conn, end, err := session(ctx, s.Server)
	if err != nil {
		return nil, err
	}
	defer end()
	for _, query := range queries {
		if said[query], err = refusalAsAnswer(lines(ctx, conn, query)); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	if slices.Contains(topics, Data) {
		for i, login := range t.logins {
			question := fmt.Sprintf("the grants of %s, with password number %d", login.User, i+1)
			if said[question], err = refusalAsAnswer(logIn(ctx, s, login)); err != nil {
				return nil, fmt.Errorf("%s: %w", s.Name, err)
			}
		}
	}
	if slices.Contains(topics, Settings) {
		for query, answer := range inherited.Ask(inherited.At(ctx, s.DB())) {
			said[query] = []string{answer}
		}
	}
	return said, nil
}

func logIn(ctx context.Context, s Asked, login testenv.Account) ([]string, error) {
	db, err := testenv.Open(s.Dial, s.Addr(), login, "")
	if err != nil {
		return nil, err
	}
	defer db.Close()
	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return lines(ctx, conn, `SELECT TABLE_SCHEMA, PRIVILEGE_TYPE FROM information_schema.SCHEMA_PRIVILEGES WHERE TABLE_SCHEMA = 'shop'`)
}

// refusalAsAnswer keeps only the number of MySQL's error: the text may name the client's host.
func refusalAsAnswer(lines []string, err error) ([]string, error) {
	if refusal, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return []string{fmt.Sprint("error ", refusal.Number)}, nil
	}
	return lines, err
}

// lines returns a query's rows, sorted.
func lines(ctx context.Context, conn *sql.Conn, query string) (all []string, err error) {
	rows, err := conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values, into, texts := make([]sql.NullString, len(names)), make([]any, len(names)), make([]string, len(names))
	for i := range values {
		into[i] = &values[i]
	}
	for rows.Next() {
		if err := rows.Scan(into...); err != nil {
			return nil, err
		}
		for i, value := range values {
			texts[i] = "NULL"
			if value.Valid {
				texts[i] = value.String
			}
		}
		all = append(all, strings.Join(texts, "|"))
	}
	slices.Sort(all)
	return all, rows.Err()
}
