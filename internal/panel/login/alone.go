package login

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// LocalSessions is the in-memory session store of a panel that runs on the user's own machine.
type LocalSessions struct {
	mu    sync.Mutex
	state *journal.State
}

// Forever is the length of a session that lasts as long as the process.
const Forever = 365 * 24 * time.Hour

// NewLocalSessions returns a session store with one login link, and that link's path. The link logs the user in with the given session, and
// lasts is how long that session is valid.
func NewLocalSessions(session journal.Session, lasts time.Duration) (a *LocalSessions, path string) {
	a = &LocalSessions{state: journal.New()}
	secret := rand.Text()
	session.Way, session.Issuer = journal.WayLink, nil // the watchers check the certificate at each request
	link := journal.Link{Hash: api.HashSecret(secret), Until: time.Now().Add(Forever), For: lasts, Session: session}
	if err := a.apply(journal.SessionChange{Link: &link}); err != nil {
		panic(err) // a link is always taken
	}
	return a, "/login?link=" + secret
}

// apply applies a change to the login sessions in memory, without Raft.
func (a *LocalSessions) apply(v journal.SessionChange) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.ApplyCommand(0, journal.Command{At: time.Now(), SessionChange: &v})
}

// Sessions returns the stored sessions. It serves as Options.Sessions.
func (a *LocalSessions) Sessions() []journal.Session {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.Sessions
}

// OpenSession redeems the login link, and stores the new session.
func (a *LocalSessions) OpenSession(_ context.Context, ask api.SessionRequest) (api.PanelSession, error) {
	if err := a.apply(journal.SessionChange{Session: &ask.Session, Used: ask.Used}); err != nil {
		return api.PanelSession{}, &api.Error{Code: api.Stale, Message: err.Error()}
	}
	sessions := a.Sessions()
	return api.SessionOf(sessions[len(sessions)-1]), nil
}

// EndSession removes the session with this ID.
func (a *LocalSessions) EndSession(_ context.Context, id string) error {
	return a.apply(journal.SessionChange{End: id})
}
