package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Accounts creates or replaces accounts as a restore does, without the binary log. The notes say what the server has refused.
func Accounts(ctx context.Context, login conn.Login, accounts []snapshot.Account) ([]snapshot.Note, error) {
	var s Server
	s.job.Schema.Accounts = accounts
	err := conn.WithSession(ctx, login, "create accounts", func(ctx context.Context, cn *sql.Conn) error {
		if err := exec(ctx, cn, "SET sql_log_bin = 0"); err != nil {
			return err
		}
		if err := s.createAccounts(ctx, cn); err != nil {
			return err
		}
		waiting, err := s.grantFirst(ctx, cn)
		if err != nil {
			return err
		}
		return s.grantLast(ctx, cn, waiting)
	})
	return slices.DeleteFunc(s.notes, func(n snapshot.Note) bool { return n.Extra != "" }), err
}

// createAccounts creates all accounts without their privileges, because grants name other accounts, and tables and
// routines that do not exist yet. An existing account is replaced.
func (s *Server) createAccounts(ctx context.Context, cn *sql.Conn) error {
	second := false
	for _, a := range s.job.Schema.Accounts {
		create, ok := strings.CutPrefix(a.Create, "CREATE USER ")
		if !ok {
			return fmt.Errorf("account %s: its statement is not CREATE USER: %w", accountName(a), snapshot.ErrDamaged)
		}
		name, how, rest := cutPassword(create)
		if err := s.createAccount(ctx, cn, a, name, how, rest); err != nil {
			return err
		}
		if a.SecondPassword != "" {
			second = true
			if err := exec(ctx, cn, secondPasswordSQL, a.SecondPassword, a.User, a.Host); err != nil {
				return fmt.Errorf("second password of %s: %w", accountName(a), err)
			}
		}
	}
	if second {
		return exec(ctx, cn, flushPrivilegesSQL)
	}
	return nil
}

// createAccount creates an account from the parts of its CREATE USER: name, how (the IDENTIFIED WITH clause) and rest. If the server
// refuses the definition, it creates a locked account of that name, so that the account's objects and privileges can still be restored.
func (s *Server) createAccount(ctx context.Context, cn *sql.Conn, a snapshot.Account, name, how, rest string) error {
	who := quoteAccount(a.User, a.Host)
	if err := execf(ctx, cn, dropUserSQL, who); err != nil {
		return fmt.Errorf("account %s: %w", accountName(a), err)
	}
	err := redactError(exec(ctx, cn, "CREATE USER "+name+how+rest))
	if conn.ErrorNumber(err) == 0 {
		return err
	}
	if execf(ctx, cn, lockedSQL, who, withAccountLock(rest)) == nil {
		s.addNote(snapshot.Note{Of: "account " + accountName(a), Differs: !slices.Contains(noFeatureErrors, conn.ErrorNumber(err)),
			Text: fmt.Sprintf("account %s is locked: %s", accountName(a), err), SQL: unlockStatement(a)})
		return nil
	}
	return s.noteFailure("account "+accountName(a), "CREATE USER "+who+" IDENTIFIED BY '…'", err)
}

// unlockStatement returns the ALTER USER that unlocks an account which was restored locked. The operator fills in the password.
func unlockStatement(a snapshot.Account) string {
	return "ALTER USER " + quoteAccount(a.User, a.Host) + " IDENTIFIED BY '…' ACCOUNT UNLOCK"
}

// withAccountLock returns rest, the options after the password in a CREATE USER, with ACCOUNT LOCK set.
func withAccountLock(rest string) string {
	if at := sqltext.IndexUnquoted(rest, " ACCOUNT UNLOCK"); at >= 0 {
		return rest[:at] + " ACCOUNT LOCK" + rest[at+len(" ACCOUNT UNLOCK"):]
	}
	if sqltext.IndexUnquoted(rest, " ACCOUNT LOCK") < 0 {
		rest += " ACCOUNT LOCK"
	}
	return rest
}

// redactError replaces the text of a syntax error, because it quotes the statement, which may contain a password hash.
func redactError(err error) error {
	if conn.ErrorNumber(err) == errSyntax {
		return &driver.MySQLError{Number: errSyntax, Message: "this version does not know a part of its definition"}
	}
	return err
}

// cutPassword splits the text after CREATE USER into the account name, the IDENTIFIED WITH clause, and the rest.
func cutPassword(create string) (name, how, rest string) {
	from := sqltext.IndexUnquoted(create, " IDENTIFIED WITH ")
	if from < 0 {
		return create, "", ""
	}
	to := sqltext.IndexUnquoted(create[from:], " REQUIRE ")
	if to < 0 {
		to = len(create) - from
	}
	name, how, rest = create[:from], create[from:from+to], create[from+to:]
	if slices.ContainsFunc(passwordPlugins, func(plugin string) bool { return how == " IDENTIFIED WITH '"+plugin+"'" }) {
		how += noPassword
	}
	return name, how, rest
}

// passwordPlugins are the plugins with which an account that has no AS clause has an empty password.
var passwordPlugins = []string{"caching_sha2_password", "sha256_password", "mysql_native_password"}

// deferredGrant is a grant that must wait until its object exists.
type deferredGrant struct {
	account   snapshot.Account
	statement string
	defect    snapshot.Defect
}

// grantFirst grants privileges before views and routines are created: a view on another view needs that view's definer to have read access.
// It returns the grants that the server does not accept yet.
func (s *Server) grantFirst(ctx context.Context, cn *sql.Conn) (waiting []deferredGrant, err error) {
	for _, a := range s.job.Schema.Accounts {
		for _, statement := range a.Grants {
			if err := exec(ctx, cn, statement); err == nil {
				continue
			} else if conn.ErrorNumber(err) == 0 {
				return nil, err
			}
			for _, part := range sqltext.SplitGrant(statement) {
				if err := exec(ctx, cn, part); conn.ErrorNumber(err) != 0 {
					waiting = append(waiting, deferredGrant{a, part, a.BrokenGrants[statement]})
				} else if err != nil {
					return nil, err
				}
			}
		}
	}
	return waiting, nil
}

// grantLast runs the deferred grants and sets default roles.
func (s *Server) grantLast(ctx context.Context, cn *sql.Conn, waiting []deferredGrant) error {
	for _, w := range waiting {
		if err := s.grant(ctx, cn, w); err != nil {
			return err
		}
	}
	for _, a := range s.job.Schema.Accounts {
		if a.DefaultRole == "" {
			continue
		}
		role := unmade{of: "account " + accountName(a), part: "the default role of", sql: a.DefaultRole}
		if err := s.noteUnmade(role, exec(ctx, cn, a.DefaultRole)); err != nil {
			return err
		}
	}
	return s.noteExtraAccounts(ctx, cn)
}

// grant grants one privilege. If that fails, it tries again with a temporary stand-in for a table that was dropped, then with the
// privilege's newer names. A grant that still fails is reported in a note for the operator.
func (s *Server) grant(ctx context.Context, cn *sql.Conn, w deferredGrant) error {
	err := exec(ctx, cn, w.statement)
	if conn.ErrorNumber(err) != 0 {
		err = s.grantOnDroppedTable(ctx, cn, w.statement, err)
	}
	if later := successorGrants(w.statement); err != nil && len(later) > 0 {
		err = nil
		for _, statement := range later {
			err = errors.Join(err, exec(ctx, cn, statement))
		}
	}
	return s.noteUnmade(unmade{of: "account " + accountName(w.account), part: "a grant to", sql: w.statement, defect: w.defect}, err)
}

// tableOfGrant returns the table that a grant is on, and the quoted columns that it names.
func tableOfGrant(statement string) (id snapshot.TableID, columns []string, found bool) {
	g, ok := sqltext.ParseGrant(statement)
	if !ok || g.On != sqltext.OnTable {
		return id, nil, false
	}
	for _, column := range g.Columns() {
		columns = append(columns, sqltext.Identifier(column))
	}
	return snapshot.TableID{Database: g.Database, Name: g.Name}, columns, true
}

// stubTable returns a CREATE TABLE with these quoted columns. The stub replaces a dropped table that a view or grant still names.
func stubTable(id snapshot.TableID, columns []string) string {
	columns = append(columns, "`failoverd`")
	slices.SortFunc(columns, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	return fmt.Sprintf(stubTableSQL, id.Quoted(), strings.Join(slices.CompactFunc(columns, strings.EqualFold), " INT, ")+" INT")
}

// grantOnDroppedTable restores a grant on a table that no longer exists, with a stub table that it drops again. MySQL keeps such grants,
// and applies them to a new table of the same name. cause is the grant's first error, which is returned if a stub cannot help.
func (s *Server) grantOnDroppedTable(ctx context.Context, cn *sql.Conn, statement string, cause error) error {
	id, columns, found := tableOfGrant(statement)
	if !found {
		return cause
	}
	if there, err := conn.Value[int](ctx, cn, tableExistsSQL, id.Database, id.Name); err != nil {
		return err
	} else if there > 0 {
		return cause // it is there, and lacks a column that is gone
	}
	do, undo := []string{stubTable(id, columns), statement}, fmt.Sprintf(dropTableSQL, id.Quoted())
	if there, err := conn.Value[int](ctx, cn, countDatabaseSQL, id.Database); err != nil {
		return err
	} else if there == 0 {
		do = append([]string{"CREATE DATABASE " + sqltext.Identifier(id.Database)}, do...)
		undo = "DROP DATABASE IF EXISTS " + sqltext.Identifier(id.Database)
	}
	made := conn.Exec(ctx, cn, do...)
	if err := exec(ctx, cn, undo); err != nil && (made == nil || conn.ErrorNumber(err) == 0) {
		return err
	}
	if conn.ErrorNumber(made) != 0 {
		return cause
	}
	return made
}

// noteExtraAccounts tells the operator of the accounts that the server has and the snapshot does not. If the server was started for the
// restore, the caller removes the temporary login account.
func (s *Server) noteExtraAccounts(ctx context.Context, cn *sql.Conn) error {
	if s.job.WithoutAccounts {
		return nil
	}
	if s.hasAccount(s.self) {
		s.addNote(snapshot.Note{Text: fmt.Sprintf("account %s, with which the restore began, has the password of the backup now", s.self)})
	}
	var user, host string
	return conn.EachRow(ctx, cn, accountsSQL, []any{&user, &host}, func() {
		name := user + "@" + host
		if !s.hasAccount(name) && user != scratchUser && user != snapshot.RestoreUser && !(name == s.self && s.opts.TemporaryLogin) {
			n := snapshot.Note{Of: "account " + name, Text: fmt.Sprintf("account %s is not of the snapshot: it was there before the restore", name)}
			if !slices.ContainsFunc(s.job.Schema.Unread, func(u snapshot.Object) bool { return u.Subject() == n.Of }) {
				n.Extra = name
			}
			s.addNote(n)
		}
	})
}

// scratchUser is the temporary account of a restore into a mysqld that failoverd has started itself.
const scratchUser = "failoverd_restore"

// hasAccount reports whether the snapshot has the account user@host.
func (s *Server) hasAccount(name string) bool {
	return slices.ContainsFunc(s.job.Schema.Accounts, func(a snapshot.Account) bool { return a.User+"@"+a.Host == name })
}

// accountName returns user@host, without quotes.
func accountName(a snapshot.Account) string { return a.User + "@" + a.Host }

// quoteUserHost quotes an account given as user@host, the form of CURRENT_USER(). A host contains no @.
func quoteUserHost(name string) string {
	at := strings.LastIndexByte(name, '@')
	return quoteAccount(name[:at], name[at+1:])
}

func quoteAccount(user, host string) string {
	return sqltext.Identifier(user) + "@" + sqltext.Identifier(host)
}
