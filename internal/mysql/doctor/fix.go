package doctor

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// Fix is a set of statements that makes a running server meet one requirement.
type Fix struct {
	Requirement string
	Server      topology.Server
	// Level is the severity of the finding that the fix repairs.
	Level Level
	// Before describes the server's state before the fix.
	Before string
	// Statements are the SQL statements of the fix, in order.
	Statements []string
	// Note is an optional remark for the operator, such as when the fix takes effect.
	Note string

	at serverContext // the server's chain and roles
}

// Unfixed is a finding that doctor cannot fix, with the reason why.
type Unfixed struct {
	Finding
	Reason string
}

// PlanFixes examines a chain and changes nothing. It returns the fixes that are safe on running servers, and the problems left.
func PlanFixes(ctx context.Context, chain topology.Chain, c mysql.Credentials) (fixes []Fix, left []Unfixed) {
	examinations := examineAll(ctx, chain, c)
	for _, x := range examinations {
		x.gathered.readForFixes(ctx, x.Server, c)
		for _, f := range x.Findings {
			if f.Level == OK {
				continue
			}
			change, reason := planRepair(f.Requirement, x.gathered)
			if reason != "" {
				left = append(left, Unfixed{f, reason})
				continue
			}
			fixes = append(fixes, Fix{f.Requirement, x.Server, f.Level, f.Found, change.all(), change.note, x.at})
		}
	}
	if len(chain.Servers) > 1 {
		for _, f := range chainFindings(chain, examinations) {
			if f.Level != OK {
				_, reason := planRepair(f.Requirement, serverState{})
				left = append(left, Unfixed{f, reason})
			}
		}
	}
	// A timeout that is shorter than the heartbeat would break the link.
	slices.SortStableFunc(fixes, func(a, b Fix) int { return fixOrder(a) - fixOrder(b) })
	return fixes, left
}

// fixOrder returns a fix's sort key. The fix of the replication heartbeat comes first.
func fixOrder(f Fix) int {
	if f.Requirement == "heartbeat" {
		return 0
	}
	return 1
}

// Apply checks the server again, runs the fix if it is still needed, and describes the resulting state in after.
// It fails if the fix is no longer safe, a statement fails, or the fix has no effect. An error may leave the fix half applied.
func (f Fix) Apply(ctx context.Context, c mysql.Credentials) (after string, err error) {
	op := "fix " + f.Requirement
	now, e, err := f.recheck(ctx, c)
	if err != nil {
		return "", fmt.Errorf("%s: %w", op, err)
	}
	if now.Level == OK {
		return now.Found, nil
	}
	change, reason := planRepair(f.Requirement, e)
	if reason != "" {
		return "", fmt.Errorf("%s: this can no longer be repaired here: %s", op, reason)
	}
	if err := change.run(ctx, conn.Login{Addr: f.Server.Addr(), Account: c.Control, TLS: c.TLS, Timeout: fixTimeout}); err != nil {
		return "", fmt.Errorf("%s: %w", op, err)
	}
	if now, _, err = f.recheck(ctx, c); err != nil {
		return "", fmt.Errorf("%s: %w", op, err)
	}
	if now.Level != OK {
		return now.Found, fmt.Errorf("%s: it is still %s", op, now.Found)
	}
	return now.Found, nil
}

// fixTimeout limits one fix. It is long because replication threads may be slow to stop.
const fixTimeout = 10 * time.Second

// recheck examines the server again and returns the finding for this fix's requirement.
func (f Fix) recheck(ctx context.Context, c mysql.Credentials) (Finding, serverState, error) {
	control := conn.Open(ctx, conn.Login{Addr: f.Server.Addr(), Account: c.Control, TLS: c.TLS}, conn.ForAnything)
	defer control.Close()
	e, err := readServer(ctx, f.at, c, control)
	e.readForFixes(ctx, f.Server, c)
	for _, now := range checkRequirementsAlone(e) {
		if now.Requirement == f.Requirement {
			return now, e, err
		}
	}
	return Finding{}, e, errors.New("there is no such requirement")
}

// readForFixes adds to e the details of server s that only fixes need. A privilege that is unknown counts as missing.
func (e *serverState) readForFixes(ctx context.Context, s topology.Server, c mysql.Credentials) {
	control := conn.Open(ctx, conn.Login{Addr: s.Addr(), Account: c.Control, TLS: c.TLS}, conn.ForAnything)
	defer control.Close()
	if grants, err := control.Grants(ctx); err == nil {
		e.mayPersistOnly = len(conn.NotGranted(grants, conn.PersistOnlyPrivileges, nil)) == 0
		e.mayCreateHeartbeat = conn.GrantedIn(grants, "CREATE", mysql.HeartbeatDatabase)
	}
	e.acknowledged = e.Facts.Source.Waiting > 0 && awaitAcknowledgement(ctx, control)
}

// acknowledgementTimeout is how long a commit may wait for the acknowledgement of a healthy acker.
const acknowledgementTimeout = 2 * time.Second

// awaitAcknowledgement reports whether a commit at the master is acknowledged in time, or no commit waits any more.
func awaitAcknowledgement(ctx context.Context, master *conn.Session) bool {
	var before []string
	for giveUp := time.Now().Add(acknowledgementTimeout); ; {
		late := time.Now().After(giveUp)
		now, err := master.Lines(ctx, "count acknowledged commits", acknowledgedSQL)
		switch {
		case err != nil:
			return false
		case len(now) == 0, before != nil && !slices.Equal(now, before):
			return true
		case late || !retry.Sleep(ctx, 20*time.Millisecond):
			return false
		}
		before = now
	}
}

// sqlChange holds the SQL statements that a Fix runs, including those that must run even after a failure.
type sqlChange struct {
	statements []string
	finally    []string // statements that run even if the others fail
	note       string   // a remark for the operator
}

// all returns every statement of the change, in the order of execution.
func (c sqlChange) all() []string { return append(slices.Clone(c.statements), c.finally...) }

// run executes c.statements until one fails. It then always executes c.finally, even if ctx is done.
func (c sqlChange) run(ctx context.Context, cfg conn.Login) error {
	err := runStatements(ctx, cfg, c.statements)
	if len(c.finally) == 0 {
		return err
	}
	return errors.Join(err, runStatements(context.WithoutCancel(ctx), cfg, c.finally))
}

// runStatements runs the statements in a session of their own, until one fails.
func runStatements(ctx context.Context, cfg conn.Login, statements []string) error {
	return conn.WithSession(ctx, cfg, "change", func(ctx context.Context, cn *sql.Conn) error {
		for _, statement := range statements {
			if _, err := cn.ExecContext(ctx, statement); err != nil {
				return fmt.Errorf("%s: %w", statement, err)
			}
		}
		return nil
	})
}

// Remedy is the repair plan for one chain: the fixes that are safe on running servers, and the problems left to a person.
type Remedy struct {
	Chain topology.Chain
	Fixes []Fix
	Left  []Unfixed // the problems that doctor cannot fix
}

// PlanRemedies returns a Remedy for each chain, from PlanFixes, and the total number of fixes. It changes nothing. credentials maps each
// product name to its accounts.
func PlanRemedies(ctx context.Context, chains []topology.Chain,
	credentials map[string]mysql.Credentials) (remedies []Remedy, fixes int) {
	for _, chain := range chains {
		r := Remedy{Chain: chain}
		r.Fixes, r.Left = PlanFixes(ctx, chain, credentials[chain.Product])
		remedies, fixes = append(remedies, r), fixes+len(r.Fixes)
	}
	return remedies, fixes
}

// CountByLevel counts the fixable and unfixable problems in remedies, by severity.
func CountByLevel(remedies []Remedy) map[Level]int {
	count := map[Level]int{}
	for _, r := range remedies {
		for _, f := range r.Fixes {
			count[f.Level]++
		}
		for _, l := range r.Left {
			count[l.Level]++
		}
	}
	return count
}
