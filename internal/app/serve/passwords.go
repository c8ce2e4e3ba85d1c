package serve

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// credentialsFor returns the accounts with the passwords of a product, or of the files if it has none.
func (p *Service) credentialsFor(product string) mysql.Credentials {
	return app.WithKeyrings(p.credentials, func(account journal.Account) []string { return p.state().Passwords[product].Of(account) })
}

// credentialsAt is credentialsFor the product that has the server at the time of each login. A server that has left the inventory is
// shown no password.
func (p *Service) credentialsAt(server topology.Server) mysql.Credentials {
	isIt := func(s topology.Server) bool { return s.Port == server.Port && s.Host == server.Host }
	return app.WithKeyrings(p.credentials, func(account journal.Account) []string {
		state := p.state()
		if len(state.Passwords) == 0 {
			return nil
		}
		for name, product := range state.Products {
			if slices.ContainsFunc(product.Chain.Servers, isIt) {
				return state.Passwords[name].Of(account)
			}
		}
		return []string{""}
	})
}

// accounts implements control.Accounts.
type accounts struct {
	*Service
	peers *peers
}

// UnawareWatchers implements control.Accounts.
func (a accounts) UnawareWatchers() (outdated, unheard []string) {
	for _, id := range a.peers.Others() {
		if keeps, answered := a.peers.passwords.Load(id); !answered {
			unheard = append(unheard, id)
		} else if keeps != true {
			outdated = append(outdated, id)
		}
	}
	return outdated, unheard
}

func (a accounts) login(at topology.Server, as api.Account) conn.Login {
	login := a.controlConfig(at).Login()
	login.Account = mysql.Account{User: as.User, Password: as.Password}
	return login
}

// Count implements control.Accounts.
func (a accounts) Count(ctx context.Context, at topology.Server, user string) (int, error) {
	return mysql.CountAccounts(ctx, a.controlConfig(at).Login(), user)
}

// LogsIn implements control.Accounts.
func (a accounts) LogsIn(ctx context.Context, at topology.Server, as api.Account) (bool, error) {
	return mysql.LogsIn(ctx, a.login(at, as))
}

// Change implements control.Accounts.
func (a accounts) Change(ctx context.Context, at topology.Server, as api.Account, password string) error {
	return mysql.ChangeOwnPassword(ctx, a.login(at, as), password)
}

// NewConnectionID implements control.Accounts.
func (a accounts) NewConnectionID(ctx context.Context, at topology.Server) (uint64, error) {
	return mysql.NewConnectionID(ctx, a.controlConfig(at).Login())
}

// EndSessions implements control.Accounts.
func (a accounts) EndSessions(ctx context.Context, at topology.Server, users []string, before uint64) error {
	return mysql.EndSessions(ctx, a.controlConfig(at).Login(), users, before)
}
