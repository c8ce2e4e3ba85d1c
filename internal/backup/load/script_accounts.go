package load

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// writeAccounts writes the accounts without their privileges. An existing account is altered, and one that the server refuses is created
// locked. The session's own account is altered in the script's last part, so that all parts log in with the same password.
func (w *scriptWriter) writeAccounts() error {
	second := false
	for _, a := range w.job.Schema.Accounts {
		create, ok := strings.CutPrefix(a.Create, "CREATE USER ")
		if !ok {
			return fmt.Errorf("account %s: its statement is not CREATE USER: %w", accountName(a), snapshot.ErrDamaged)
		}
		name, how, rest := cutPassword(create)
		w.comment(fmt.Sprintf("Account %q", accountName(a)))
		w.statement("SET @account = " + textLiteral(" USER "+name+how+rest) + ", @there = " + bind(accountExistsSQL, a.User, a.Host))
		w.statement(bind(alterLaterSQL, a.User, a.Host))
		w.statement(attemptCall("account "+accountName(a), "IF(ROW_COUNT() > 0, NULL, CONCAT(IF(@there, 'ALTER', 'CREATE'), @account))"))
		missing := "NOT " + bind(accountExistsSQL, a.User, a.Host)
		w.noteIf(missing, fmt.Sprintf("account %s is locked. After the load, run %s", accountName(a), unlockStatement(a)))
		w.attemptIf(missing, "account "+accountName(a),
			"CREATE USER "+quoteAccount(a.User, a.Host)+" IDENTIFIED WITH 'caching_sha2_password'"+noPassword+" PASSWORD EXPIRE ACCOUNT LOCK")
		if a.SecondPassword != "" {
			second = true
			w.statement(bind(secondPasswordSQL, a.SecondPassword, a.User, a.Host))
		}
	}
	if second {
		w.statement(flushPrivilegesSQL)
	}
	w.noteExtraAccounts()
	return nil
}

// noteExtraAccounts writes a query that prints the accounts which the server has and the snapshot lacks.
func (w *scriptWriter) noteExtraAccounts() {
	if len(w.job.Schema.Accounts) == 0 {
		return
	}
	var names []string
	for _, a := range w.job.Schema.Accounts {
		names = append(names, sqltext.OneLineString(accountName(a)))
	}
	w.statement(fmt.Sprintf(otherAccountsSQL, strings.Join(names, ", ")))
}

// writeGrants writes the privileges one by one, because another version may not know some. With late false it writes those on tables and
// databases, which the definers of views need. With late true it writes those on routines, views and dropped tables.
func (w *scriptWriter) writeGrants(late bool) {
	tables := map[snapshot.TableID]bool{}
	for _, t := range w.job.Schema.Tables {
		tables[t.ID()] = true
	}
	for _, a := range w.job.Schema.Accounts {
		for _, statement := range a.Grants {
			g, _ := sqltext.ParseGrant(statement)
			waits := g.On == sqltext.OnProcedure || g.On == sqltext.OnFunction
			if id, columns, found := tableOfGrant(statement); found {
				if waits = !tables[id]; waits && late {
					w.stubMissingTable(id, columns)
				}
			}
			if waits == late {
				w.writeGrant(a, statement)
			}
			w.removeStubs()
		}
		if late && a.DefaultRole != "" {
			w.attempt("the default roles of "+accountName(a), a.DefaultRole)
		}
	}
}

// writeGrant writes a GRANT statement for account a, in parts that may each fail. A renamed privilege is tried under all its names.
func (w *scriptWriter) writeGrant(a snapshot.Account, statement string) {
	for _, part := range sqltext.SplitGrant(statement) {
		later := successorGrants(part)
		if len(later) == 0 {
			w.attempt("a grant to "+accountName(a), part)
			continue
		}
		for _, either := range append(later, part) { // each version knows one of the names
			w.attempt("", either)
		}
	}
}
