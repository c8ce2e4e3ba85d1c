package load

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createAccounts creates all accounts without their privileges, because grants name other accounts, and tables and
// routines that do not exist yet. An existing account is replaced; the one of this session is altered, because it is
// still needed.
func (s *Server) createAccounts(ctx context.Context, cn *sql.Conn) error {
	second := false
	for _, a := range s.job.Schema.Accounts {
		create, ok := strings.CutPrefix(a.Create, "CREATE USER ")
		if !ok {
			return fmt.Errorf("account %s: its statement is not CREATE USER: %w", accountName(a), snapshot.ErrDamaged)
		}
		name, how, rest := cutPassword(create)
		if s.isSelf(a) {
			if err := s.leave("account "+accountName(a), "", hushed(exec(ctx, cn, "ALTER USER "+name+how+rest))); err != nil {
				return err
			}
		} else if err := s.createAccount(ctx, cn, a, name, how, rest); err != nil {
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

// createAccount creates a locked account where the original one cannot be created. Its objects and privileges then
// exist.
func (s *Server) createAccount(ctx context.Context, cn *sql.Conn, a snapshot.Account, name, how, rest string) error {
	who := quoteAccount(a.User, a.Host)
	if err := execf(ctx, cn, dropUserSQL, who); err != nil {
		return fmt.Errorf("account %s: %w", accountName(a), err)
	}
	err := hushed(exec(ctx, cn, "CREATE USER "+name+how+rest))
	if conn.ErrorNumber(err) == 0 {
		return err
	}
	if execf(ctx, cn, lockedSQL, who, locked(rest)) == nil {
		s.note(snapshot.Note{Of: "account " + accountName(a), Differs: !slices.Contains(lacking, conn.ErrorNumber(err)),
			Text: fmt.Sprintf("account %s is locked: %s", accountName(a), err), SQL: unlockStatement(a)})
		return nil
	}
	return s.leave("account "+accountName(a), "CREATE USER "+who+" IDENTIFIED BY '…'", err)
}

// unlockStatement gives an account that was created locked a password, which a person puts in.
func unlockStatement(a snapshot.Account) string {
	return "ALTER USER " + quoteAccount(a.User, a.Host) + " IDENTIFIED BY '…' ACCOUNT UNLOCK"
}

// locked is the rest of the statement for a locked account.
func locked(rest string) string {
	if at := indexUnquoted(rest, " ACCOUNT UNLOCK"); at >= 0 {
		return rest[:at] + " ACCOUNT LOCK" + rest[at+len(" ACCOUNT UNLOCK"):]
	}
	if indexUnquoted(rest, " ACCOUNT LOCK") < 0 {
		rest += " ACCOUNT LOCK"
	}
	return rest
}

// hushed is an error without what a syntax error quotes of its statement, which may be a
// password's hash.
func hushed(err error) error {
	if conn.ErrorNumber(err) == errSyntax {
		return &driver.MySQLError{Number: errSyntax, Message: "this version does not know a part of its definition"}
	}
	return err
}

// cutPassword cuts what follows CREATE USER into the name, how it logs in, and the rest.
func cutPassword(create string) (name, how, rest string) {
	from := indexUnquoted(create, " IDENTIFIED WITH ")
	if from < 0 {
		return create, "", ""
	}
	to := indexUnquoted(create[from:], " REQUIRE ")
	if to < 0 {
		to = len(create) - from
	}
	name, how, rest = create[:from], create[from:from+to], create[from+to:]
	if emptyPassword.MatchString(how) {
		how += noPassword
	}
	return name, how, rest
}

// emptyPassword is how an account without a password is shown.
var emptyPassword = regexp.MustCompile(`^ IDENTIFIED WITH '(?:caching_sha2_password|sha256_password|mysql_native_password)'$`)

// waitingGrant is a grant on what is not there yet.
type waitingGrant struct {
	account   snapshot.Account
	statement string
}

// grantFirst gives accounts what they may do, before there are views and routines: a
// view on another is only made if the other's definer may read what is below. What
// cannot be given yet is returned.
func (s *Server) grantFirst(ctx context.Context, cn *sql.Conn) (waiting []waitingGrant, err error) {
	for _, a := range s.job.Schema.Accounts {
		if s.isSelf(a) {
			continue
		}
		for _, statement := range a.Grants {
			if err := exec(ctx, cn, statement); err == nil {
				continue
			} else if conn.ErrorNumber(err) == 0 {
				return nil, err
			}
			for _, part := range splitGrant(statement) {
				if err := exec(ctx, cn, part); conn.ErrorNumber(err) != 0 {
					waiting = append(waiting, waitingGrant{a, part})
				} else if err != nil {
					return nil, err
				}
			}
		}
	}
	return waiting, nil
}

// grantLast gives the rest: grants that waited, default roles, and last what this
// session's own account may do, for what it loses must not be missed before.
func (s *Server) grantLast(ctx context.Context, cn *sql.Conn, waiting []waitingGrant) error {
	for _, w := range waiting {
		if err := s.grant(ctx, cn, w); err != nil {
			return err
		}
	}
	for _, a := range s.job.Schema.Accounts {
		if !s.isSelf(a) {
			continue
		}
		if err := revokeAll(ctx, cn, a); err != nil {
			return fmt.Errorf("account %s: %w", accountName(a), err)
		}
		for _, statement := range a.Grants {
			if exec(ctx, cn, statement) == nil {
				continue
			}
			for _, part := range splitGrant(statement) {
				if err := s.grant(ctx, cn, waitingGrant{a, part}); err != nil {
					return err
				}
			}
		}
	}
	for _, a := range s.job.Schema.Accounts {
		if a.DefaultRole == "" {
			continue
		}
		if err := s.leave("account "+accountName(a), a.DefaultRole, exec(ctx, cn, a.DefaultRole)); err != nil {
			return err
		}
	}
	return s.others(ctx, cn)
}

// grant gives one privilege: as it is, on a table that is gone, or under the name that it
// has here. Otherwise it is noted.
func (s *Server) grant(ctx context.Context, cn *sql.Conn, w waitingGrant) error {
	err := exec(ctx, cn, w.statement)
	table, _, isOnTable := tableOfGrant(w.statement)
	stale := conn.ErrorNumber(err) == errNoSuchTable && isOnTable && !holds(s.job, table)
	if n := conn.ErrorNumber(err); n == errNoSuchTable || n == errNoSuchColumn || n == errBadField {
		err = s.grantOnNothing(ctx, cn, w.statement, err)
	}
	if conn.ErrorNumber(err) == errNoSuchColumn {
		s.note(snapshot.Note{Of: "account " + accountName(w.account),
			Text: "a grant to " + accountName(w.account) + " is left out: its column does not exist", SQL: w.statement})
		return nil
	}
	if later := renamed(w.statement); err != nil && len(later) > 0 {
		err = nil
		for _, statement := range later {
			err = errors.Join(err, exec(ctx, cn, statement))
		}
	}
	return s.leaveStale("account "+accountName(w.account), w.statement, err, stale)
}

func revokeAll(ctx context.Context, cn *sql.Conn, a snapshot.Account) error {
	if err := execf(ctx, cn, revokeSQL, quoteAccount(a.User, a.Host)); err != nil {
		return err
	}
	var roles []string
	var user, host string
	err := conn.EachRow(ctx, cn, rolesOfSQL, []any{&user, &host}, func() { roles = append(roles, quoteAccount(user, host)) }, a.User, a.Host)
	if err != nil {
		return err
	}
	for _, role := range roles {
		if err := execf(ctx, cn, revokeRoleSQL, role, quoteAccount(a.User, a.Host)); err != nil {
			return err
		}
	}
	return nil
}

// onTable finds the table of a grant: names as SHOW GRANTS quotes them.
var (
	onTable     = regexp.MustCompile("(?s) ON (`(?:[^`]|``)+`)\\.(`(?:[^`]|``)+`) TO `")
	columnNames = regexp.MustCompile("(?s)\\(((?:`(?:[^`]|``)+`(?:, )?)+)\\)")
)

// tableOfGrant returns the table that a grant is on, and the quoted columns that it names.
func tableOfGrant(statement string) (id snapshot.TableID, columns []string, found bool) {
	m := onTable.FindStringSubmatchIndex(statement)
	if m == nil {
		return id, nil, false
	}
	for _, list := range columnNames.FindAllStringSubmatch(statement[:m[0]], -1) {
		columns = append(columns, splitList(list[1])...)
	}
	return snapshot.TableID{Database: sqltext.Name(statement[m[2]:m[3]]), Name: sqltext.Name(statement[m[4]:m[5]])}, columns, true
}

// stubTable is the statement that makes a table with these quoted columns, for a view or a grant that outlived it.
func stubTable(id snapshot.TableID, columns []string) string {
	columns = append(columns, "`failoverd`")
	slices.SortFunc(columns, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	return fmt.Sprintf(stubTableSQL, quoteID(id), strings.Join(slices.CompactFunc(columns, strings.EqualFold), " INT, ")+" INT")
}

// grantOnNothing repeats a grant on a table that is gone: its grants outlived it, and
// count again for a table of the same name. A table is made for as long as it takes.
func (s *Server) grantOnNothing(ctx context.Context, cn *sql.Conn, statement string, cause error) error {
	id, columns, found := tableOfGrant(statement)
	if !found {
		return cause
	}
	if there, err := one[int](ctx, cn, tableThereSQL, id.Database, id.Name); err != nil {
		return err
	} else if there > 0 {
		return cause // it is there, and lacks a column that is gone
	}
	do, undo := []string{stubTable(id, columns), statement}, "DROP TABLE "+quoteID(id)
	if !slices.ContainsFunc(s.job.Schema.Databases, func(d snapshot.Database) bool { return d.Name == id.Database }) {
		do = append([]string{"CREATE DATABASE IF NOT EXISTS " + sqltext.Identifier(id.Database)}, do...)
		undo = "DROP DATABASE " + sqltext.Identifier(id.Database)
	}
	return conn.Exec(ctx, cn, append(do, undo)...)
}

// others notes the accounts that the server has and the snapshot does not. On a server that was made for the restore,
// the caller removes its own account.
func (s *Server) others(ctx context.Context, cn *sql.Conn) error {
	if s.job.WithoutAccounts {
		return nil
	}
	var user, host string
	return conn.EachRow(ctx, cn, accountsSQL, []any{&user, &host}, func() {
		name := user + "@" + host
		if !s.has(name) && user != passingUser && !(name == s.self && s.opts.Passing) {
			s.note(snapshot.Note{Of: "account " + name,
				Text: fmt.Sprintf("account %s is not of the snapshot: it was there before and still is", name)})
		}
	})
}

// passingUser is the account of servers that package scratch makes.
const passingUser = "failoverd_restore"

func (s *Server) isSelf(a snapshot.Account) bool { return a.User+"@"+a.Host == s.self }

func (s *Server) has(name string) bool {
	return slices.ContainsFunc(s.job.Schema.Accounts, func(a snapshot.Account) bool { return a.User+"@"+a.Host == name })
}

func accountName(a snapshot.Account) string { return a.User + "@" + a.Host }

// accountText quotes what CURRENT_USER() returns. A host has no @.
func accountText(name string) string {
	at := strings.LastIndexByte(name, '@')
	return quoteAccount(name[:at], name[at+1:])
}

func quoteAccount(user, host string) string {
	return sqltext.Identifier(user) + "@" + sqltext.Identifier(host)
}
