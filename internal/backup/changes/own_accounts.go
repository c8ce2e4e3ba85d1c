package changes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// ownAccounts are the accounts that a server had before the restore, such as the one that a person gave for it. One of them is dropped
// before the statement is sent that makes the source's account of that name, because the applier does not stop at IF NOT EXISTS.
type ownAccounts struct {
	mu       sync.Mutex
	settled  []string // those whose first statement was met
	replaced []string
}

// freeAccountNames drops the server's own accounts whose names the event gives away for the first time. gtid is its transaction.
func (r *replay) freeAccountNames(ctx context.Context, gtid gtidset.Set, e binlog.Event) error {
	q, ok := event.ParseQuery(e.Raw)
	if !ok {
		return nil
	}
	r.own.mu.Lock()
	defer r.own.mu.Unlock()
	for _, name := range newAccounts(q) {
		if !slices.Contains(r.OwnAccounts, name) || slices.Contains(r.own.settled, name) {
			continue
		}
		// After an earlier attempt, the account may be the source's already.
		first, err := r.findTransaction(ctx, r.From, func(t transaction) bool { return slices.Contains(newAccounts(t.statement), name) })
		if err != nil {
			return err
		}
		if at := strings.LastIndexByte(name, '@'); first.gtid.Equal(gtid) {
			drop := "DROP USER IF EXISTS " + sqltext.Identifier(name[:at]) + "@" + sqltext.Identifier(name[at+1:])
			if err := r.execUnlogged(ctx, []string{drop}); err != nil {
				return fmt.Errorf("account %s, which transaction %s creates: %w", name, gtid, err)
			}
			r.own.replaced = append(r.own.replaced, name)
		}
		r.own.settled = append(r.own.settled, name)
	}
	return nil
}

// newAccounts returns the user@host of each account that a statement creates, or renames another to.
func newAccounts(q event.Query) (names []string) {
	renames := startsWith(q, "RENAME USER")
	if !renames && !startsWith(q, "CREATE USER", "CREATE ROLE") {
		return nil
	}
	tokens, _ := q.Tokens()
	if tokens = tokens[2:]; sqltext.Begins(tokens, "IF NOT EXISTS") {
		tokens = tokens[3:]
	}
	for i := 0; i < len(tokens) && !sqltext.Begins(tokens[i:], "DEFAULT ROLE"); i++ {
		if renames && i > 0 && tokens[i-1].Is("TO") || !renames && (i == 0 || tokens[i-1].Is(",")) {
			names = append(names, accountAt(tokens[i:]))
		}
	}
	return names
}

// accountAt returns the user@host with which tokens begin. A host without quotes may have dots, and MySQL keeps any in lower case.
func accountAt(tokens []sqltext.Token) string {
	text := func(t sqltext.Token) string {
		if t.Kind != sqltext.Literal || len(t.Text) < 2 {
			return t.Name()
		}
		quote := t.Text[:1]
		return strings.NewReplacer(quote+quote, quote, `\`+quote, quote, `\\`, `\`).Replace(t.Text[1 : len(t.Text)-1])
	}
	if len(tokens) < 3 || !tokens[1].Is("@") {
		return text(tokens[0]) + "@%"
	}
	host := text(tokens[2])
	for rest := tokens[3:]; len(rest) > 1 && rest[0].Is("."); rest = rest[2:] {
		host += "." + rest[1].Text
	}
	return text(tokens[0]) + "@" + strings.ToLower(host)
}
