package dump

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Accounts reads a server's accounts as a backup does. unread lists those that the server does not show.
func Accounts(ctx context.Context, cfg mysql.Config) (all []snapshot.Account, unread []snapshot.Object, err error) {
	s, err := connect(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	defer s.close()
	return readAccounts(ctx, s)
}

// readAccounts reads users and roles with their passwords' hashes. unread lists those that the server does not show, such as a row that
// was inserted into mysql.user by hand.
func readAccounts(ctx context.Context, s *session) (out []snapshot.Account, unread []snapshot.Object, err error) {
	rows, err := s.rows(ctx, accountsSQL)
	if err != nil {
		return nil, nil, fmt.Errorf("accounts: %w", err)
	}
	slices.SortFunc(rows, slices.Compare)
	roles, err := s.rows(ctx, defaultRolesSQL)
	if err != nil {
		return nil, nil, fmt.Errorf("default roles: %w", err)
	}
	defaults := map[[2]string][]string{}
	for _, row := range roles {
		who := [2]string{row[0], row[1]}
		defaults[who] = append(defaults[who], quoteAccount(row[2], row[3]))
	}
	for _, row := range rows {
		a := snapshot.Account{User: row[0], Host: row[1], SecondPassword: row[2]}
		err := readAccount(ctx, s, &a, defaults[[2]string{a.User, a.Host}])
		if err == nil {
			out = append(out, a)
			continue
		}
		u, err := leaveOut(ctx, s, snapshot.Object{Kind: "account", Name: a.User + "@" + a.Host}, err)
		if err != nil {
			return nil, nil, err
		}
		unread = append(unread, u)
	}
	return out, unread, nil
}

// readAccount fills in the statements that create a. defaultRoles are quoted.
func readAccount(ctx context.Context, s *session, a *snapshot.Account, defaultRoles []string) error {
	who := quoteAccount(a.User, a.Host)
	create, err := s.row(ctx, fmt.Sprintf(createUserSQL, who))
	if err != nil {
		return err
	}
	if a.Create = create[0]; len(defaultRoles) > 0 { // a restore may create the roles only later
		a.Create = sqltext.WithoutDefaultRole(a.Create)
		a.DefaultRole = "SET DEFAULT ROLE " + strings.Join(defaultRoles, ", ") + " TO " + who
	}
	grants, err := s.rows(ctx, fmt.Sprintf(showGrantsSQL, who))
	for _, grant := range grants {
		a.Grants = append(a.Grants, grant[0])
	}
	return err
}

// quoteAccount returns 'user'@'host' for use in a statement.
func quoteAccount(user, host string) string { return sqltext.String(user) + "@" + sqltext.String(host) }
