package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// enumColumn is an ENUM or SET column whose members SHOW CREATE TABLE may print inexactly, such as with "?" for a four-byte character.
type enumColumn struct {
	table  *snapshot.Table
	column snapshot.Column
}

// mayMisprintMembers reports whether c is an ENUM or SET whose members may print inexactly. In latin1 and binary every byte prints
// exactly.
func mayMisprintMembers(c snapshot.Column) bool {
	return (c.Kind == "enum" || c.Kind == "set") && c.Charset != "latin1" && c.Charset != "binary"
}

// errTempTableLogged says that a temporary table would be written to the binary log, as an errant transaction.
var errTempTableLogged = errors.New("binlog_format is not ROW")

// readEnumMembers reads the exact members of ENUM and SET columns, and stores those that SHOW CREATE TABLE misprints. If the server does
// not allow that, the snapshot gets a warning.
func (p *point) readEnumMembers(ctx context.Context, columns []enumColumn) error {
	var unread []string
	var remedy string
	for _, c := range columns {
		id := c.table.ID()
		tokens, _ := sqltext.Tokens(c.column.Type, sqltext.Mode{})
		shown, _ := sqltext.EnumMembers(tokens)
		members, err := membersOf(ctx, p.control, id, c.column, len(shown))
		switch n := errorNumber(err); {
		case err == nil:
		case n == errLockWait, n == errDeadlock, n == 0 && !errors.Is(err, errTempTableLogged):
			return wrapLockError(fmt.Sprintf("members of column %s of table %s", c.column.Name, id), err)
		case n == errDatabaseDenied:
			remedy = "Later snapshots have the true members after this at the master: " + grantTemporary(p.cfg.Account)
		default:
			remedy = fmt.Sprintf("The true members could not be read: %v", err)
		}
		if err != nil && c.column.MayHideMembers() {
			p.about.Warnings = append(p.about.Warnings, snapshot.HiddenMembersWarning(id, c.column)+". "+remedy)
		} else if err != nil {
			unread = append(unread, id.String())
		}
		if c.column.MayHideMembers() || err == nil && !slices.EqualFunc(shown, members, sqltext.MemberEqualsHex) {
			c.table.Members = append(c.table.Members, snapshot.Members{Column: c.column.Name, Hex: members})
		}
	}
	if len(unread) > 0 {
		p.about.Warnings = append(p.about.Warnings, fmt.Sprintf("the ENUM and SET members of %s are not checked. If CONVERT TO CHARACTER SET "+
			"was run on such a table, its non-ASCII members are restored cut short. %s", printable.List(slices.Compact(unread), maxWarningNames),
			remedy))
	}
	return nil
}

// membersOf returns the exact members of an ENUM or SET column in hexadecimal; count is how many it has. No statement shows them, so it
// inserts each member's number into a temporary copy of the column and reads the values.
func membersOf(ctx context.Context, s *session, id snapshot.TableID, c snapshot.Column, count int) (members []string, err error) {
	if unlogged, err := s.row(ctx, unloggedSQL); err != nil {
		return nil, err
	} else if unlogged[0] != "1" {
		return nil, errTempTableLogged
	}
	values := make([]string, count)
	for i := range count {
		value := uint64(i + 1)
		if c.Kind == "set" {
			value = 1 << i
		}
		values[i] = fmt.Sprintf("(%d, %d)", i, value)
	}
	temporary := sqltext.Identifier(id.Database, "failoverd_members")
	if err := s.exec(ctx, fmt.Sprintf(makeMembersSQL, temporary, sqltext.Identifier(c.Name), id.Quoted())); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.exec(ctx, fmt.Sprintf(dropMembersSQL, temporary))) }()
	if err := s.exec(ctx, fmt.Sprintf(fillMembersSQL, temporary, strings.Join(values, ", "))); err != nil {
		return nil, err
	}
	rows, err := s.rows(ctx, fmt.Sprintf(membersSQL, temporary))
	for _, row := range rows {
		members = append(members, row[0])
	}
	return members, err
}

// enumResultWarnings warns of functions that return an ENUM or SET with "?" in a member. Their exact members cannot be read at all.
func enumResultWarnings(objects []snapshot.Object) (warnings []string) {
	for _, o := range objects {
		if o.Kind != "function" || !strings.Contains(o.Create, "?") {
			continue
		}
		tokens, _ := sqltext.Tokens(o.Create, sqltext.Mode{})
		returns := slices.IndexFunc(tokens, func(t sqltext.Token) bool { return t.Is("RETURNS") })
		members, _ := sqltext.EnumMembers(tokens[returns+1:])
		if slices.ContainsFunc(members, func(t sqltext.Token) bool { return strings.Contains(t.Text, "?") }) {
			warnings = append(warnings, fmt.Sprintf("the result of function %s.%s has members with \"?\". MySQL shows four-byte characters "+
				"such as emoji in this way, and they are restored as \"?\": create the function again after a restore", o.Database, o.Name))
		}
	}
	return warnings
}
