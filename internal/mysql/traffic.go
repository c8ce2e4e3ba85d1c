package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"hash/maphash"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// All of these need 8.0 and SELECT on performance_schema. None reads QUERY_SAMPLE_TEXT, which has the values of users.
const (
	// usersSQL counts the sessions of each user, and tells whether the oldest is failoverd's.
	usersSQL = `SELECT /*+ MAX_EXECUTION_TIME(2000) */ user, sessions, ` + isOwnSession + `
FROM (SELECT PROCESSLIST_USER user, COUNT(*) sessions, MIN(PROCESSLIST_ID) PROCESSLIST_ID FROM performance_schema.threads
 WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_USER IS NOT NULL GROUP BY user) t`
	// userTotalsSQL asks for each row by its key, which costs a thirtieth of a scan. A Prepare is a request only if it fails.
	userTotalsSQL = `SELECT /*+ MAX_EXECUTION_TIME(2000) */ u.USER, SUM(IF(n.NAME = 'statement/com/Prepare', SUM_ERRORS, COUNT_STAR)),
 SUM(SUM_ERRORS), SUM(SUM_TIMER_WAIT) DIV 1000000, SUM(IF(n.NAME = 'statement/com/Execute', COUNT_STAR, 0)),
 SUM(IF(n.NAME LIKE 'statement/com/%', SUM_ERRORS, 0))
FROM (SELECT NAME FROM performance_schema.setup_instruments WHERE NAME IN ` + requestEvents + ` AND ENABLED = 'YES' LIMIT 99) n
STRAIGHT_JOIN (SELECT USER FROM performance_schema.users WHERE USER IS NOT NULL
 ORDER BY CURRENT_CONNECTIONS DESC, TOTAL_CONNECTIONS DESC LIMIT 100) u
STRAIGHT_JOIN performance_schema.events_statements_summary_by_user_by_event_name s ON s.USER = u.USER AND s.EVENT_NAME = n.NAME
GROUP BY u.USER`
	// runningSQL lists the running statements. One whose client reads slowly is left out.
	runningSQL = `SELECT /*+ MAX_EXECUTION_TIME(2000) */ user, COALESCE(s.CURRENT_SCHEMA, ''), COALESCE(LEFT(s.DIGEST, 16), ''),
 COALESCE(LEFT(NULLIF(s.DIGEST_TEXT, ''), 4000), ` + beforeLiterals + `, ''), COALESCE(s.TIMER_WAIT DIV 1000000, micros, 0),
 command <> 'Query', state <=> 'User lock', COALESCE(tail LIKE '%for update%' OR tail LIKE '%for share%', 0)
FROM (SELECT THREAD_ID, PROCESSLIST_USER user, PROCESSLIST_STATE state, PROCESSLIST_COMMAND command,
  (PROCESSLIST_TIME - 1) * 1000000 micros, CONVERT(LEFT(PROCESSLIST_INFO, 300) USING ascii) info,
  CONVERT(RIGHT(PROCESSLIST_INFO, 30) USING ascii) tail FROM performance_schema.threads
 WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_USER IS NOT NULL
  AND PROCESSLIST_COMMAND IN ('Query', 'Execute', 'Prepare') AND NOT PROCESSLIST_STATE <=> 'Sending to client'
 ORDER BY PROCESSLIST_TIME DESC LIMIT 300) t
LEFT JOIN performance_schema.events_statements_current s ON s.THREAD_ID = t.THREAD_ID AND s.NESTING_EVENT_LEVEL = 0`
	digestClockSQL = `SELECT UNIX_TIMESTAMP(NOW(6)) FROM performance_schema.setup_consumers
WHERE NAME = 'statements_digest' AND ENABLED = 'YES' AND @@GLOBAL.performance_schema_digests_size <> 0`
	// digestsSQL takes the length of a text, and the time since which a statement must have ended. It costs a scan all the same.
	digestsSQL = `SELECT /*+ MAX_EXECUTION_TIME(3000) */ COALESCE(SCHEMA_NAME, ''), COALESCE(LEFT(DIGEST, 16), ''),
 COALESCE(LEFT(DIGEST_TEXT, %d), ''), COUNT_STAR, SUM_ERRORS, SUM_WARNINGS, SUM_TIMER_WAIT, SUM_ROWS_AFFECTED,
 UNIX_TIMESTAMP(FIRST_SEEN), UNIX_TIMESTAMP(LAST_SEEN)
FROM performance_schema.events_statements_summary_by_digest WHERE UNIX_TIMESTAMP(LAST_SEEN) >= %f LIMIT 50000`
	// definitionsSQL counts changes that may have no digest: they were prepared, or the table of digests is full.
	definitionsSQL = `SHOW GLOBAL STATUS
WHERE Variable_name IN ('Com_alter_table', 'Com_drop_index', 'Com_rename_table', 'Com_create_trigger', 'Com_revoke')`
)

const (
	// maxTrafficSpan is the age above which a reading is no base for the next, as when this watcher leads again.
	maxTrafficSpan = 5 * time.Minute
	// MySQL 9 has two digests for a prepared statement, whose texts begin with these words.
	prepares, executed = "PREPARE ", "EXECUTE "
	// maxDigests bounds the totals that are remembered. A table that is truncated again and again brings ever new ones.
	maxDigests = 60_000
	// The costs of a reading, as measured on 8.4: for each row of the digests, each row that is sent, and each session of each user.
	digestCost, sentCost, sessionCost = 7 * time.Microsecond, 10 * time.Microsecond, time.Microsecond
)

// These match the text of a digest, in which MySQL has normalized spaces, quotes and the case of keywords.
var (
	aboutTheServer = regexp.MustCompile("(?i)^(SHOW|SET|USE|BEGIN|SELECT @@)|" +
		"`(performance_schema|information_schema|mysql|sys|failoverd)` \\.")
	changes        = regexp.MustCompile(`^(ALTER|CREATE|DROP|RENAME|TRUNCATE|GRANT|REVOKE|ANALYZE|OPTIMIZE|SET (@@)?(GLOBAL|PERSIST))`)
	breaks         = regexp.MustCompile(`^(ALTER|DROP|RENAME|REVOKE|SET|CREATE (.* )?(TRIGGER|VIEW|UNIQUE))`)
	harmless       = regexp.MustCompile("^\\w+ TEMPORARY |`(performance_schema|failoverd)` \\.")
	aboutAnAccount = regexp.MustCompile(`^(CREATE|ALTER) (SYSTEM_)?USER `)
	waitsOnPurpose = regexp.MustCompile("(?i)`(get_lock|wait_for_executed_gtid_set|(source|master)_pos_wait)` \\(|" +
		"^(SELECT|DO) `sleep` \\(\\?\\)$")
	takesTurns = regexp.MustCompile(` (FOR UPDATE|FOR SHARE|LOCK IN SHARE MODE)`)
)

// trafficReader remembers a server's totals from one reading to the next. It has a session of its own, so that no status probe waits for
// it.
type trafficReader struct {
	db   *sql.DB
	turn *semaphore.Weighted // guards all below
	seed maphash.Seed

	usersAt, digestsAt time.Time
	digestClock        float64 // the server's time at digestsAt
	users              map[string]topology.Requests
	digests            map[uint64]digestTotals
	definitions        map[string]int64
	ownUsers           map[string]bool // failoverd's
}

type digestTotals struct {
	count, errors, warnings, picos, rows uint64
	firstSeen                            float64
}

func newTrafficReader(cfg Config) (*trafficReader, error) {
	pool, err := newSessionPool(cfg, 1)
	if err != nil {
		return nil, err
	}
	pool.db.SetConnMaxIdleTime(time.Minute) // only the leader reads
	return &trafficReader{db: pool.db, turn: semaphore.NewWeighted(1), seed: maphash.MakeSeed(), ownUsers: map[string]bool{}}, nil
}

// Traffic reads what the server's clients have asked since the call before. It fails if performance_schema counts no statements by user.
// If only the digests cannot be read, they are left out.
func (p *Probe) Traffic(ctx context.Context) (topology.Traffic, error) {
	const op = "read the statements"
	r := p.traffic
	if err := r.turn.Acquire(ctx, 1); err != nil {
		return topology.Traffic{}, conn.WrapError(op, err)
	}
	defer r.turn.Release(1)
	cn, err := r.db.Conn(ctx)
	if err != nil {
		return topology.Traffic{}, conn.WrapError(op, err)
	}
	defer cn.Close()
	_, _ = cn.ExecContext(ctx, conn.QuietSQL) // doctor names the missing privilege
	now := trafficReading{trafficReader: r, cn: cn, accounts: map[string]*topology.Requests{}, statements: map[uint64]*topology.Requests{}}
	for _, read := range []func(context.Context) error{now.readUsers, now.readRunning, now.readUserTotals} {
		if err := read(ctx); err != nil {
			return topology.Traffic{}, conn.WrapError(op, err)
		}
	}
	if now.readDigests(ctx) != nil {
		now.StatementSpan = 0
	}
	_ = now.readDefinitions(ctx) // they only add to the changes
	return now.result(), nil
}

// trafficReading is one call of Traffic.
type trafficReading struct {
	*trafficReader
	topology.Traffic
	cn         *sql.Conn
	sessions   int
	accounts   map[string]*topology.Requests
	statements map[uint64]*topology.Requests
	// overflow counts the statements for whose digests the table had no room.
	overflow topology.Requests
}

func (r *trafficReading) readUsers(ctx context.Context) error {
	var user string
	var sessions int
	var own bool
	return conn.EachRow(ctx, r.cn, usersSQL, []any{&user, &sessions, &own}, func() {
		r.sessions += sessions
		delete(r.ownUsers, user)
		if own {
			r.ownUsers[user] = true
		}
	})
}

func (r *trafficReading) readRunning(ctx context.Context) error {
	var user, schema, digest, text string
	var micros int64
	var prepared, namedLock, lockingRead bool
	waiting := map[string][]topology.Waiting{}
	into := []any{&user, &schema, &digest, &text, &micros, &prepared, &namedLock, &lockingRead}
	err := conn.EachRow(ctx, r.cn, runningSQL, into, func() {
		text = strings.TrimPrefix(text, executed)
		if r.ownUsers[user] {
			return
		}
		took, waits := time.Duration(micros)*time.Microsecond, waitingOf(text)
		if namedLock {
			waits = topology.WaitsOnPurpose
		} else if lockingRead {
			waits = topology.TakesTurns
		}
		waiting[user] = append(waiting[user], waits)
		if took < time.Second || waits == topology.WaitsOnPurpose {
			return
		}
		if took-time.Second < time.Since(r.usersAt) && r.noteChange(schema, text, took, false) || !isRequest(schema, text) {
			return
		}
		counted := []*topology.Requests{r.account(user)}
		if prepared || digest == "" {
			counted[0].UndigestedRunning++
			counted[0].Text = truncateStatement(text)
		}
		if digest != "" {
			counted = append(counted, r.statement(schema, digest, text))
		}
		for _, c := range counted {
			c.Running, c.RunningMicros = c.Running+1, c.RunningMicros+micros
		}
	})
	for user, all := range waiting {
		slices.Sort(all)
		r.account(user).Waits = all[len(all)/2] // as most of its sessions do
	}
	return err
}

func (r *trafficReading) readUserTotals(ctx context.Context) error {
	var now topology.Requests
	totals := map[string]topology.Requests{}
	into := []any{&now.Name, &now.Count, &now.Errors, &now.Micros, &now.Undigested, &now.UndigestedErrors}
	if err := conn.EachRow(ctx, r.cn, userTotalsSQL, into, func() { totals[now.Name] = now }); err != nil {
		return err
	}
	if len(totals) == 0 {
		return sql.ErrNoRows
	}
	for user, now := range totals {
		was, known := r.users[user]
		if !known || now.Count < was.Count || r.ownUsers[user] { // it falls at a restart
			continue
		}
		a := r.account(user)
		a.Count, a.Micros, a.Undigested = now.Count-was.Count, max(now.Micros-was.Micros, 0), max(now.Undigested-was.Undigested, 0)
		a.Errors, a.UndigestedErrors = min(max(now.Errors-was.Errors, 0), a.Count), max(now.UndigestedErrors-was.UndigestedErrors, 0)
	}
	r.AccountSpan = spanSince(r.usersAt)
	r.users, r.usersAt = totals, time.Now()
	return nil
}

func (r *trafficReading) readDigests(ctx context.Context) error {
	var clock float64
	if err := r.cn.QueryRowContext(ctx, digestClockSQL).Scan(&clock); err != nil {
		return err
	}
	const skew = 2 // seconds by which LAST_SEEN may precede the counts
	since, length := min(r.digestClock, clock)-skew, 4000
	r.StatementSpan = spanSince(r.digestsAt)
	if r.StatementSpan == 0 || len(r.digests) > maxDigests {
		r.digests, r.StatementSpan, since, length = map[uint64]digestTotals{}, 0, 0, 0
	}
	var schema, digest, text string
	var now digestTotals
	var lastSeen float64
	began, totals := time.Now(), map[uint64]digestTotals{}
	into := []any{&schema, &digest, &text, &now.count, &now.errors, &now.warnings, &now.picos, &now.rows, &now.firstSeen, &lastSeen}
	err := conn.EachRow(ctx, r.cn, fmt.Sprintf(digestsSQL, length, since), into, func() {
		key := r.key(schema, digest)
		was := r.digests[key]
		totals[key] = now
		if was.firstSeen != now.firstSeen { // it is new, or MySQL was restarted or the table truncated
			was = digestTotals{}
		}
		if r.StatementSpan == 0 || now.count <= was.count || was.count == 0 && now.firstSeen < since {
			return
		}
		text = strings.TrimPrefix(text, executed)
		count, errors := int64(now.count-was.count), max(int64(now.errors-was.errors), 0)
		if errors < count {
			ago := time.Duration(max(clock-lastSeen, 0) * float64(time.Second))
			r.noteChange(schema, text, ago, int64(now.warnings-was.warnings) >= count)
		}
		s := &r.overflow
		if digest != "" {
			if !isRequest(schema, text) {
				return
			}
			s = r.statement(schema, digest, text)
		}
		s.Count, s.Errors, s.Rows = count, min(errors, count), int64(now.rows-was.rows)
		s.Micros = int64((now.picos - was.picos) / 1e6) // right also when the sum has wrapped
	})
	if err != nil {
		return err
	}
	maps.Copy(r.digests, totals)
	r.digestsAt, r.digestClock, r.Cost = began, clock, time.Duration(len(totals))*sentCost
	return nil
}

// readDefinitions adds the changes of which only the kind is known, if no digest has told of any.
func (r *trafficReading) readDefinitions(ctx context.Context) error {
	var name string
	var count int64
	totals, told := map[string]int64{}, slices.ContainsFunc(r.Changes, func(c topology.Change) bool { return c.Breaks })
	err := conn.EachRow(ctx, r.cn, definitionsSQL, []any{&name, &count}, func() {
		totals[name] = count
		was, known := r.definitions[name]
		if known && count > was && !told && r.AccountSpan > 0 {
			verb := strings.ToUpper(strings.ReplaceAll(strings.TrimPrefix(name, "Com_"), "_", " "))
			r.Changes = append(r.Changes, topology.Change{Text: verb + " ...", Breaks: true})
		}
	})
	r.definitions = totals
	return err
}

func (r *trafficReading) result() topology.Traffic {
	for _, a := range r.accounts {
		a.Undigested = min(a.Undigested+r.overflow.Count, a.Count) // MySQL does not tell whose these are
		a.UndigestedErrors = min(a.UndigestedErrors+r.overflow.Errors, a.Errors)
		if a.Count+a.Running > 0 {
			r.Accounts = append(r.Accounts, *a)
		}
	}
	for _, s := range r.statements {
		r.Statements = append(r.Statements, *s)
	}
	const scansOfSessions = 3
	r.Cost += time.Duration(len(r.digests))*digestCost + time.Duration(r.sessions*(len(r.users)+scansOfSessions))*sessionCost
	return r.Traffic
}

func (r *trafficReading) key(schema, digest string) uint64 {
	return maphash.Comparable(r.seed, [2]string{schema, digest})
}

func (r *trafficReading) account(user string) *topology.Requests {
	if r.accounts[user] == nil {
		r.accounts[user] = &topology.Requests{Name: user}
	}
	return r.accounts[user]
}

func (r *trafficReading) statement(schema, digest, text string) *topology.Requests {
	key := r.key(schema, digest)
	if r.statements[key] == nil {
		r.statements[key] = &topology.Requests{Name: digest, Schema: schema, Text: digestText(text), Waits: waitingOf(text)}
	}
	return r.statements[key]
}

// noteChange adds the statement to the changes if it is one, and reports that. warned is true if each run of it had a warning.
func (r *trafficReading) noteChange(schema, text string, ago time.Duration, warned bool) bool {
	if schema == "performance_schema" || !changes.MatchString(text) || harmless.MatchString(text) {
		return false
	}
	c := topology.Change{Ago: ago, Schema: schema, Text: digestText(text), Breaks: breaks.MatchString(text)}
	create := strings.HasPrefix(text, "CREATE TABLE ")
	existed := warned && strings.HasPrefix(text, "CREATE TABLE IF NOT EXISTS ") // migrations begin so for tables that are long in use
	c.Creates = create && !existed
	head, _, _ := strings.Cut(c.Text, " (")
	for t := range sqltext.Scan(head, sqltext.Mode{}) { // the names of databases and columns are too common
		if t.Kind == sqltext.QuotedName && !strings.HasPrefix(head[t.End():], " .") {
			c.Names = append(c.Names, t.Text)
		}
	}
	if create || strings.HasPrefix(text, "ALTER TABLE ") {
		c.Names = c.Names[:min(len(c.Names), 1)]
	}
	r.Changes = append(r.Changes, c)
	return true
}

// isRequest tells an application's statement from those of failoverd, whose sessions use performance_schema, and of other monitors.
func isRequest(schema, text string) bool {
	text = strings.TrimPrefix(text, prepares)
	return schema != "performance_schema" && !aboutTheServer.MatchString(text) && !changes.MatchString(text)
}

func waitingOf(text string) topology.Waiting {
	switch {
	case waitsOnPurpose.MatchString(text):
		return topology.WaitsOnPurpose
	case takesTurns.MatchString(text):
		return topology.TakesTurns
	}
	return topology.NotMeantToWait
}

// digestText shortens the text of a digest. A long list of columns goes first, for the table and the condition tell more.
func digestText(text string) string {
	const maxColumns = 60
	if verb := aboutAnAccount.FindStringSubmatch(text); verb != nil { // a password in the wrong quotes would pass for a name
		return verb[1] + " USER ..."
	}
	columns, rest, found := strings.Cut(text, " FROM ")
	if found && len(columns) > maxColumns && strings.HasPrefix(columns, "SELECT ") {
		text = "SELECT ... FROM " + rest
	}
	return truncateStatement(strings.ToValidUTF8(text, "?"))
}

// spanSince returns the time since an earlier reading, or 0 if there is none to go by.
func spanSince(at time.Time) time.Duration {
	if span := time.Since(at); span < maxTrafficSpan {
		return span
	}
	return 0
}
