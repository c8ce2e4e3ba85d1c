package sessions

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Ender ends the sessions of one server's clients, also when its connections are used up.
type Ender interface {
	// Client returns a session. It fails, with the reason, if there is none or it must not be ended.
	Client(ctx context.Context, id uint64) (topology.LongSession, error)
	EndClient(ctx context.Context, id uint64) error
}

// Kill ends a client's session, after the history has that.
func (s *Service) Kill(ctx context.Context, by requests.Caller, product string, ask api.KillRequest) (none topology.LongSession, _ error) {
	p, err := s.runner.Product(product)
	if err != nil {
		return none, err
	}
	server, known := p.Chain.Server(ask.Server)
	switch {
	case !known:
		return none, requests.NoServerError(p.Chain, ask.Server)
	case s.open == nil:
		return none, api.Errorf(api.Refused, "this watcher has no connection for that")
	}
	refuse := func(err error) error {
		return api.Errorf(api.Refused, "%s: %v", server.Name, err).WithHelp("\"failoverd sessions %s\" lists the sessions", product)
	}
	at, err := s.open(server)
	if err != nil {
		return none, err
	}
	session, err := at.Client(ctx, ask.Session)
	if err != nil {
		return none, refuse(err)
	} else if ask.DryRun {
		return session, nil
	}
	what := printable.Reason(fmt.Sprintf("session %d of %s@%s: %s", session.ID, session.User, session.Host, by.Reason(ask.Reason)))
	if err := s.runner.Commit(ctx, by, journal.Chore(product, server.Name, "kill", what, nil)); err != nil {
		return none, err
	}
	if err := at.EndClient(ctx, ask.Session); err != nil {
		_ = s.runner.Commit(ctx, by, journal.Chore(product, server.Name, "kill", what, err)) // the caller learns of it in any case
		return none, refuse(err)
	}
	return session, nil
}
