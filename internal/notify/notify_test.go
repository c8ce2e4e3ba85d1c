package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/topology"
)

// book is a journal that several watchers share.
type book struct {
	mu      sync.Mutex
	state   *journal.State
	index   uint64
	changed chan struct{}
	broken  bool // nothing can be noted
	// network replaces the real one for all of its watchers, if it is set.
	network http.RoundTripper
}

func newBook(t *testing.T) *book {
	t.Helper()
	b := &book{state: journal.New(), changed: make(chan struct{})}
	chain := topology.Chain{Product: "shop", Policy: topology.DefaultPolicy()}
	for i, seat := range []topology.Seat{topology.Master, topology.Candidate, topology.Slave} {
		chain.Servers = append(chain.Servers, topology.Server{Name: fmt.Sprintf("db%d", i+1), Host: "10.0.0.1", Port: 3306 + i, Seat: seat})
	}
	b.do(t, journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
	b.do(t, journal.Command{News: &journal.IncidentChange{Told: 1}})
	return b
}

func (b *book) do(t *testing.T, c journal.Command) {
	t.Helper()
	c.At = time.Now()
	_, err := b.Propose(t.Context(), c)
	require.NoError(t, err)
}

func (b *book) Propose(_ context.Context, c journal.Command) (uint64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.broken && c.News != nil {
		return 0, errors.New("no majority")
	}
	b.index++
	err := b.state.Apply(b.index, c.Encode())
	close(b.changed)
	b.changed = make(chan struct{})
	return b.state.Plans, err
}

func (b *book) State() *journal.State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.state.Clone()
}

func (b *book) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed
}

// got is how many messages of the first incident a target is known to have.
func (b *book) got(target string) int {
	for _, i := range b.State().Incidents {
		for _, t := range i.Targets {
			if t.Name == target {
				return t.Got
			}
		}
	}
	return 0
}

func (b *book) breaks(broken bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.broken = broken
}

func (b *book) accept(t *testing.T) {
	t.Helper()
	chain := b.State().Products["shop"].Chain
	after := chain.Promoted("db2", topology.Out, "")
	b.do(t, journal.Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Failover, Epoch: chain.Epoch + 1, From: "db1",
		Target: "db2", Why: "db1 is dead", Actor: "failoverd", After: &after, Commit: 0,
		Steps: []promote.Step{{Goal: promote.Writable, Server: "db2"}}}})
}

func (b *book) finish(t *testing.T) {
	t.Helper()
	b.do(t, journal.Command{Done: &journal.StepDone{Product: "shop", Plan: b.State().Plans}})
}

// receiver is somebody's service, on this machine.
type receiver struct {
	*httptest.Server
	mu      sync.Mutex
	got     []Notice
	tries   int
	answers func(try int, w http.ResponseWriter, r *http.Request, body []byte) (took bool)
}

func newReceiver(t *testing.T, answers func(try int, w http.ResponseWriter, r *http.Request, body []byte) bool) *receiver {
	t.Helper()
	r := &receiver{answers: answers}
	r.Server = memnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		r.mu.Lock()
		r.tries++
		try, answers := r.tries, r.answers
		r.mu.Unlock()
		if answers != nil && !answers(try, w, request, body) {
			return
		}
		var n Notice
		if json.Unmarshal(body, &n) == nil {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.got = append(r.got, n)
		}
	}))
	return r
}

// actions are what it was told, in order.
func (r *receiver) actions() (out []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.got {
		out = append(out, n.Action+" "+n.Kind)
	}
	return out
}

func (r *receiver) tried() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tries
}

const token = "T0000secret0000/B0000secret0000"

func (r *receiver) target(name string) Target {
	return Target{Name: name, URL: r.URL + "/services/" + token + "?key=hunter2", Format: "json",
		News: slices.Concat(config.News, config.Planned), Secret: "signs-bodies"}
}

// leads runs a watcher's notifier until the returned function is called.
func leads(t *testing.T, b *book, log io.Writer, targets ...Target) (n *Notifier, stop func()) {
	t.Helper()
	n = New(Config{Targets: targets, Journal: b, Panel: "https://w1:7480",
		Logger: hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Trace}),
		Status: func(context.Context) (api.Status, error) {
			return api.Status{Watcher: "w1", Leads: true,
				Products: []api.Product{{Name: "shop", Verdict: topology.Verdict{Rule: "healthy", Action: topology.None}}}}, nil
		}})
	if b.network != nil {
		n.client.Transport = b.network
	}
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { n.Run(ctx) })
	stop = sync.OnceFunc(func() { cancel(); wg.Wait() })
	t.Cleanup(stop)
	return n, stop
}

func eventually(t *testing.T, fact func() bool) {
	t.Helper()
	require.Eventually(t, fact, time.Minute, 5*time.Millisecond)
}

func TestEachReceiverGetsOneTriggerAndOneResolvePerIncident(t *testing.T) {
	b, all, some, none := newBook(t), newReceiver(t, nil), newReceiver(t, nil), newReceiver(t, nil)
	planned, other := some.target("planned"), none.target("other")
	planned.News, other.Products = []string{"switchover"}, []string{"blog"}
	var log bytes.Buffer
	n, stop := leads(t, b, &log, all.target("all"), planned, other)
	b.accept(t)
	b.finish(t)
	eventually(t, func() bool { return len(all.actions()) == 2 && len(b.State().Incidents) == 0 })
	stop()
	assert.Equal(t, []string{"trigger failover", "resolve failover"}, all.actions())
	assert.Equal(t, all.got[0].Key, all.got[1].Key)
	assert.Equal(t, "https://w1:7480/products/shop", all.got[0].Link)
	assert.Zero(t, some.tried()+none.tried())
	n.Counts(func(target string, delivered, failed uint64) {
		assert.Zero(t, failed)
		assert.Equal(t, map[string]uint64{"all": 2}[target], delivered, target)
	})
}

func TestNotifierRetriesUntilTheReceiverAccepts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBook(t)
		r := newReceiver(t, func(try int, w http.ResponseWriter, _ *http.Request, _ []byte) bool {
			if try < 3 {
				http.Error(w, "come back later", http.StatusServiceUnavailable)
			}
			return try >= 3
		})
		hangs := newReceiver(t, func(_ int, _ http.ResponseWriter, r *http.Request, _ []byte) bool { <-r.Context().Done(); return false })
		var log bytes.Buffer
		n, stop := leads(t, b, &log, hangs.target("hangs"), r.target("chat"))
		b.accept(t)
		b.finish(t)
		eventually(t, func() bool { return b.got("chat") == 2 })
		stop()
		assert.Equal(t, []string{"trigger failover", "resolve failover"}, r.actions(), "in order, and though another receiver hangs")
		assert.Equal(t, 4, r.tried())
		assert.Contains(t, log.String(), "come back later")
		n.Counts(func(target string, delivered, failed uint64) {
			if target == "chat" {
				assert.Equal(t, [2]uint64{2, 2}, [2]uint64{delivered, failed})
			}
		})
	})
}

func TestNewLeaderSendsPendingNotifications(t *testing.T) {
	b := newBook(t)
	var mu sync.Mutex
	away := true
	r := newReceiver(t, func(_ int, w http.ResponseWriter, _ *http.Request, body []byte) bool {
		mu.Lock()
		defer mu.Unlock()
		if away && bytes.Contains(body, []byte(`"resolve"`)) {
			w.WriteHeader(http.StatusBadGateway)
			return false
		}
		return true
	})
	var log bytes.Buffer
	n, stop := leads(t, b, &log, r.target("chat"))
	b.accept(t)
	b.finish(t)
	eventually(t, func() (refused bool) {
		n.Counts(func(_ string, _, failed uint64) { refused = failed > 0 })
		return refused
	})
	stop()
	require.Equal(t, []string{"trigger failover"}, r.actions())

	mu.Lock()
	away = false
	mu.Unlock()
	_, stop = leads(t, b, &log, r.target("chat"))
	eventually(t, func() bool { return len(b.State().Incidents) == 0 })
	stop()
	assert.Equal(t, []string{"trigger failover", "resolve failover"}, r.actions())
	assert.Equal(t, r.got[0].Key, r.got[1].Key)
}

func TestNotifierDoesNotResendWhenTheJournalWriteFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, r := newBook(t), newReceiver(t, nil)
		r.answers = func(int, http.ResponseWriter, *http.Request, []byte) bool { b.breaks(true); return true }
		var log bytes.Buffer
		_, stop := leads(t, b, &log, r.target("chat"))
		b.accept(t)
		eventually(t, func() bool { return len(r.actions()) == 1 })
		b.do(t, journal.Command{HighWater: &journal.RaiseHighWater{Product: "shop", Epoch: 1}}) // something happens
		r.mu.Lock()
		r.answers = nil
		r.mu.Unlock()
		b.breaks(false)
		eventually(t, func() bool { return b.got("chat") == 1 })
		stop()
		assert.Equal(t, 1, r.tried())
	})
}

func TestNotifierDropsMessagesThatAreTooOld(t *testing.T) {
	b, r := newBook(t), newReceiver(t, nil)
	old := failover()
	old.Began.At, old.Ended, old.Targets = time.Now().Add(-7*time.Hour), &journal.Message{At: time.Now()},
		[]journal.NotifyTarget{{Name: "chat"}}
	b.do(t, journal.Command{News: &journal.IncidentChange{Begin: &old}})
	var log bytes.Buffer
	_, stop := leads(t, b, &log, r.target("chat"))
	eventually(t, func() bool { return len(b.State().Incidents) == 0 })
	stop()
	assert.Zero(t, r.tried())
	assert.Contains(t, log.String(), "message given up: it is too old")
}

func TestNotifierDropsMessagesForARemovedTarget(t *testing.T) {
	b, r := newBook(t), newReceiver(t, nil)
	for _, age := range []time.Duration{7 * time.Hour, time.Hour} {
		gone := failover()
		gone.Ended, gone.Targets = &journal.Message{At: time.Now().Add(-age)}, []journal.NotifyTarget{{Name: "gone"}}
		b.do(t, journal.Command{News: &journal.IncidentChange{Begin: &gone}})
	}
	_, stop := leads(t, b, io.Discard, r.target("chat"))
	eventually(t, func() bool { return len(b.State().Incidents) == 1 })
	stop()
	assert.Zero(t, r.tried(), "the other leader may know the target of the other one")
}

func TestWebhookSignatureCanBeVerifiedByTheReceiver(t *testing.T) {
	r := newReceiver(t, func(_ int, w http.ResponseWriter, r *http.Request, body []byte) bool {
		assert.Equal(t, Sign("signs-bodies", r.Header.Get("Failoverd-Timestamp"), body), r.Header.Get("Failoverd-Signature"))
		assert.NotEqual(t, Sign("signs-bodies", r.Header.Get("Failoverd-Timestamp"), append(body, ' ')), r.Header.Get("Failoverd-Signature"))
		return true
	})
	_, err := r.target("chat").post(t.Context(), newClient(), Notice{}, time.Now())
	require.NoError(t, err)
	assert.Equal(t, 1, r.tried())
	// printf '%s.%s' 1795348800 '{"a":1}' | openssl dgst -sha256 -hmac secret
	assert.Equal(t, "sha256=ceacaeab0bcd430a10f7d7c006778ad6ffba8b750a36b678575d26af72cc83cc", Sign("secret", "1795348800", []byte(`{"a":1}`)))
}

func TestNotifierLeaksNoSecretInLogsOrErrors(t *testing.T) {
	secret := newReceiver(t, nil)
	elsewhere := newReceiver(t, nil)
	for _, c := range []struct {
		fact, says string
		answers    func(try int, w http.ResponseWriter, r *http.Request, body []byte) bool
	}{
		{"an answer that repeats the address", "no hook at (secret)", func(_ int, w http.ResponseWriter, r *http.Request, _ []byte) bool {
			http.Error(w, "no hook at "+r.URL.String()+" for signs-bodies", http.StatusNotFound)
			return false
		}},
		{"a redirect to another host", "redirects to another host", func(_ int, w http.ResponseWriter, r *http.Request, _ []byte) bool {
			http.Redirect(w, r, elsewhere.URL+r.URL.Path, http.StatusTemporaryRedirect)
			return false
		}},
		{"a redirect that would lose the message", "the message would be lost",
			func(_ int, w http.ResponseWriter, r *http.Request, _ []byte) bool {
				http.Redirect(w, r, r.URL.Path+"/", http.StatusFound)
				return false
			}},
		{"a connection that breaks", "EOF", func(_ int, w http.ResponseWriter, _ *http.Request, _ []byte) bool { panic(http.ErrAbortHandler) }},
		{"an answer without end", "it answered 500", func(_ int, w http.ResponseWriter, _ *http.Request, _ []byte) bool {
			w.WriteHeader(http.StatusInternalServerError)
			for {
				if _, err := io.WriteString(w, strings.Repeat("x", 1<<16)); err != nil {
					return false
				}
			}
		}},
	} {
		t.Run(c.fact, func(t *testing.T) {
			r := newReceiver(t, c.answers)
			_, err := r.target("chat").post(t.Context(), newClient(), Notice{}, time.Now())
			require.ErrorContains(t, err, c.says)
			for _, part := range []string{"secret0000", "hunter2", "signs-bodies", r.Listener.Addr().String()} {
				assert.NotContains(t, err.Error(), part)
			}
			assert.Less(t, len(err.Error()), 1000)
		})
	}
	assert.Zero(t, elsewhere.tried())

	gone := secret.target("gone")
	secret.Close()
	var log bytes.Buffer
	b := newBook(t)
	n, stop := leads(t, b, &log, gone)
	b.accept(t)
	eventually(t, func() bool {
		failed := uint64(0)
		n.Counts(func(_ string, _, f uint64) { failed = f })
		return failed > 0
	})
	stop()
	all := log.String() + fmt.Sprint(n.Test(t.Context(), []string{"gone"}))
	assert.Contains(t, all, "connection refused")
	state, err := b.State().Encode()
	require.NoError(t, err)
	for _, part := range []string{"secret0000", "hunter2", "signs-bodies", secret.Listener.Addr().String()} {
		assert.NotContains(t, all+string(state), part)
	}
}

func TestSendingATestNotificationReturnsTheReceiversResponse(t *testing.T) {
	takes := newReceiver(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ []byte) bool { fmt.Fprint(w, "ok"); return true })
	refuses := newReceiver(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		http.Error(w, "invalid_payload", http.StatusBadRequest)
		return false
	})
	n := New(Config{Journal: newBook(t), Targets: []Target{takes.target("a"), refuses.target("b"), takes.target("c")}})
	all := n.Test(t.Context(), []string{"a", "b"})
	require.Len(t, all, 2)
	assert.Equal(t, "200 OK: ok", all[0].Answer)
	assert.Equal(t, "it answered 400 Bad Request: invalid_payload", all[1].Error)
	assert.Equal(t, []string{"trigger test"}, takes.actions())
}
