package login

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// Alone is the in-memory session store of a panel that runs on the user's own machine.
type Alone struct {
	mu    sync.Mutex
	state *journal.State
}

// Forever is the length of a session that lasts as long as the process.
const Forever = 365 * 24 * time.Hour

// NewAlone returns a session store with one login link, and that link's path. The link opens session for the duration lasts.
func NewAlone(session journal.Session, lasts time.Duration) (a *Alone, path string) {
	a = &Alone{state: journal.New()}
	secret := rand.Text()
	session.Way, session.Issuer = journal.WayLink, nil // the watchers check the certificate at each request
	link := journal.Link{Hash: api.HashSecret(secret), Until: time.Now().Add(Forever), For: lasts, Session: session}
	if err := a.do(journal.SessionChange{Link: &link}); err != nil {
		panic(err) // a link is always taken
	}
	return a, "/login?link=" + secret
}

func (a *Alone) do(v journal.SessionChange) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.Do(0, journal.Command{At: time.Now(), SessionChange: &v})
}

// Sessions returns the stored sessions. It serves as Options.Sessions.
func (a *Alone) Sessions() []journal.Session {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.Sessions
}

// OpenSession redeems the login link, and stores the new session.
func (a *Alone) OpenSession(_ context.Context, ask api.SessionRequest) (api.PanelSession, error) {
	if err := a.do(journal.SessionChange{Session: &ask.Session, Used: ask.Used}); err != nil {
		return api.PanelSession{}, &api.Error{Code: api.Stale, Message: err.Error()}
	}
	sessions := a.Sessions()
	return api.SessionOf(sessions[len(sessions)-1]), nil
}

// EndSession removes the session with this ID.
func (a *Alone) EndSession(_ context.Context, id string) error {
	return a.do(journal.SessionChange{End: id})
}
