package changes

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/event"
)

func TestNewAccountsAreThoseThatAStatementBringsIntoBeing(t *testing.T) {
	for statement, want := range map[string][]string{
		"CREATE USER IF NOT EXISTS 'a'@'%' IDENTIFIED WITH 'p' AS 'x,y','it''s'@'h' DEFAULT ROLE 'r'@'%','s'@'%'": {"a@%", "it's@h"},
		"CREATE ROLE r, `s`@LocalHost":               {"r@%", "s@localhost"},
		"RENAME USER a TO b@10.0.0.1, c@'%' TO `to`": {"b@10.0.0.1", "to@%"},
		"ALTER USER a": nil,
	} {
		assert.Equal(t, want, newAccounts(event.Query{Text: statement}), statement)
	}
}
