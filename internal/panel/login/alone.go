package login

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// Alone has the sessions of a panel that runs on a person's own machine, in memory.
type Alone struct {
	mu    sync.Mutex
	state *journal.State
}

// Forever is the length of a session that lasts as long as the process.
const Forever = 365 * 24 * time.Hour

// NewAlone returns Alone with one link that opens the session for so long, and the path of that link.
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

// Sessions are for Options.Sessions.
func (a *Alone) Sessions() []journal.Session {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state.Sessions
}

// OpenSession implements Watchers.
func (a *Alone) OpenSession(_ context.Context, ask api.SessionRequest) (api.PanelSession, error) {
	if err := a.do(journal.SessionChange{Session: &ask.Session, Used: ask.Used}); err != nil {
		return api.PanelSession{}, &api.Error{Code: api.Stale, Message: err.Error()}
	}
	sessions := a.Sessions()
	return api.SessionOf(sessions[len(sessions)-1]), nil
}

// EndSession implements Watchers.
func (a *Alone) EndSession(_ context.Context, id string) error {
	return a.do(journal.SessionChange{End: id})
}
