package notify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

// alerting is an Alertmanager with default settings, its receiver, and watchers that send to it.
type alerting struct {
	*testing.T
	book   *book
	target Target
	// stop kills Alertmanager, start starts it again, and firing counts its alerts.
	stop, start func()
	firing      func() int

	mu    sync.Mutex
	heard []string // the summaries of firing alerts, as the receiver got them
}

func (a *alerting) hear(summary string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.heard = append(a.heard, summary)
}

func (a *alerting) awaitHeard(summary string, within time.Duration) {
	a.Helper()
	a.await("the receiver hears: "+summary, within, func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		return slices.ContainsFunc(a.heard, func(heard string) bool { return strings.Contains(heard, summary) })
	})
}

func (a *alerting) await(what string, within time.Duration, fact func() bool) {
	a.Helper()
	for end := time.Now().Add(within); !fact(); retry.Sleep(a.Context(), 500*time.Millisecond) {
		require.True(a, time.Now().Before(end), "not within %s: %s", within, what)
	}
}

func (a *alerting) lead() (*Notifier, func()) { return leads(a.T, a.book, io.Discard, a.target) }

// failOver returns when Alertmanager has taken the trigger of a failover, and that is over.
func (a *alerting) failOver() {
	a.book.accept(a.T)
	a.await("the trigger is delivered", time.Minute, func() bool { return a.book.got(a.target.Name) > 0 })
	a.book.finish(a.T)
}

// lasting is an open incident that no leader ends, because its kind is of a later version.
func lasting(target string, began time.Time) journal.Command {
	return journal.Command{News: &journal.IncidentChange{Begin: &journal.Incident{About: "shop/lasting", Kind: "lasting", Severity: "critical",
		Product: "shop", Began: journal.Message{At: began, Subject: "shop: a lasting fault"}, Targets: []journal.NotifyTarget{{Name: target}}}}}
}

const newMaster = "db2 is the master"

// throughAlertmanager is what must hold with the real program and with its stand-in.
var throughAlertmanager = map[string]func(*alerting){
	"a failover is heard of with its outcome, and its alert ends": func(a *alerting) {
		a.lead()
		a.failOver()
		a.awaitHeard(newMaster, time.Minute)
		a.await("the alert ends", 11*time.Minute, func() bool { return a.firing() == 0 && len(a.book.State().Incidents) == 0 })
	},
	"a failover that joins a group is heard of": func(a *alerting) {
		a.lead()
		a.book.do(a.T, lasting(a.target.Name, time.Now()))
		a.awaitHeard("a lasting fault", time.Minute)
		a.failOver()
		a.awaitHeard(newMaster, 6*time.Minute)
	},
	"a failover is heard of after a restart": func(a *alerting) {
		a.lead()
		a.failOver()
		retry.Sleep(a.Context(), 3*time.Second)
		a.stop()
		a.start()
		a.awaitHeard(newMaster, 2*time.Minute)
	},
	"a failover is heard of after a restart and a change of the leader": func(a *alerting) {
		_, dies := a.lead()
		a.failOver()
		retry.Sleep(a.Context(), 3*time.Second)
		dies()
		a.stop()
		a.start()
		a.lead()
		a.awaitHeard(newMaster, 2*time.Minute)
	},
	"an open incident fires again after a restart": func(a *alerting) {
		a.lead()
		a.book.do(a.T, lasting(a.target.Name, time.Now()))
		a.awaitHeard("a lasting fault", time.Minute)
		a.stop()
		a.start()
		a.await("it fires again", time.Minute, func() bool { return a.firing() == 1 })
	},
	"a test message is heard of, and its alert ends": func(a *alerting) {
		n, _ := a.lead()
		require.Empty(a, n.Test(a.Context(), []string{a.target.Name})[0].Error)
		a.awaitHeard("test message", time.Minute)
		a.await("the alert ends", 11*time.Minute, func() bool { return a.firing() == 0 })
	},
}

func TestNotificationsPassThroughARealAlertmanager(t *testing.T) {
	testenv.Long(t)
	tools, err := testenv.FindTools(t.Context(), "alertmanager", func(s string) { t.Log(s) }, "prometheus-alertmanager")
	require.NoError(t, err)
	path := uninstalled(t, tools)
	for name, play := range throughAlertmanager {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(realAlertmanager(t, tools.Root, path))
		})
	}
}

// uninstalled returns a copy of Alertmanager that finds its templates below its working directory. Debian's build has their absolute
// path compiled in, and no flag for it.
func uninstalled(t *testing.T, tools testenv.Tools) (path string) {
	original, err := tools.Path("prometheus-alertmanager")
	require.NoError(t, err)
	program, err := os.ReadFile(original)
	require.NoError(t, err)
	const templates = "usr/share/prometheus/alertmanager"
	path = filepath.Join(t.TempDir(), "alertmanager")
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(program, []byte("/"+templates), []byte(templates+"/")), 0o700))
	return path
}

func TestNotificationsPassThroughAFakeAlertmanager(t *testing.T) {
	for name, play := range throughAlertmanager {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { play(standInAlertmanager(t)) }) })
	}
}

func TestFailoverIsNotifiedAfterALongAlertmanagerOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := standInAlertmanager(t)
		a.lead()
		a.failOver()
		a.stop()
		time.Sleep(time.Hour)
		a.start()
		a.awaitHeard(newMaster, 2*time.Minute)
	})
}

func TestAlertmanagerNotifiesOfAShortIncident(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := standInAlertmanager(t)
		short := lasting(a.target.Name, time.Now())
		short.News.Begin.Severity, short.News.Begin.Ended = "warning", &journal.Message{At: time.Now(), Subject: "over: a fault"}
		a.book.do(t, short)
		a.lead()
		a.awaitHeard("over: a fault", time.Minute)
		a.await("the alert ends", time.Minute, func() bool { return a.firing() == 0 })
	})
}

func TestAlertKeepsFiringWhileAnIncidentLastsForWeeks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := standInAlertmanager(t)
		a.book.do(t, lasting(a.target.Name, time.Now().Add(-2*openAlertTTL)))
		a.lead()
		a.awaitHeard("a lasting fault", time.Minute)
	})
}

func newAlerting(t *testing.T, address string) *alerting {
	return &alerting{T: t, book: newBook(t),
		target: Target{Name: "alerts", Format: "alertmanager", URL: "http://" + address + "/api/v2/alerts", News: config.News}}
}

// postedAlert is an alert in Alertmanager's API and in its webhook.
type postedAlert struct {
	Status              string
	Labels, Annotations map[string]string
	EndsAt              time.Time
}

// realAlertmanager has no setting but its receiver. It listens on loopback, and is in no cluster.
func realAlertmanager(t *testing.T, root, path string) *alerting {
	address := freeport.Address(t)
	a, dir := newAlerting(t, address), t.TempDir()
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ Alerts []postedAlert }
		_ = json.NewDecoder(r.Body).Decode(&body) // then nothing is heard
		for _, alert := range body.Alerts {
			if alert.Status == "firing" {
				a.hear(alert.Annotations["summary"])
			}
		}
	}))
	t.Cleanup(receiver.Close)
	settings := filepath.Join(dir, "alertmanager.yml")
	require.NoError(t, os.WriteFile(settings,
		fmt.Appendf(nil, "route: {receiver: people}\nreceivers: [{name: people, webhook_configs: [{url: %q}]}]\n", receiver.URL), 0o600))
	program, err := testenv.StartProgram("alertmanager", filepath.Join(dir, "log"), "/usr/bin/env", "--chdir", root, path,
		"--config.file", settings, "--storage.path", dir, "--web.listen-address", address, "--cluster.listen-address=")
	require.NoError(t, err)
	t.Cleanup(func() {
		if program.Kill(); t.Failed() {
			t.Log(program.Output())
		}
	})
	a.firing = func() int {
		response, err := (&http.Client{Timeout: answerTimeout}).Get(a.target.URL)
		if err != nil {
			return -1
		}
		defer response.Body.Close()
		var alerts []struct{}
		if json.NewDecoder(response.Body).Decode(&alerts) != nil {
			return -1
		}
		return len(alerts)
	}
	answers := func() { a.await("Alertmanager answers", time.Minute, func() bool { return a.firing() >= 0 }) }
	a.stop, a.start = program.Kill, func() { require.NoError(t, program.Start()); answers() }
	answers()
	return a
}

// standIn keeps alerts in memory, in one group. It tells the firing ones 30 seconds after the first has come, then every 5 minutes.
type standIn struct {
	mu     sync.Mutex
	down   bool
	alerts map[string]postedAlert // by labels
	flush  *time.Timer            // nil without a group
	hear   func(summary string)
}

func standInAlertmanager(t *testing.T) *alerting {
	a := newAlerting(t, "127.0.0.1")
	s := &standIn{hear: a.hear}
	a.book.network = s
	a.stop, a.start = func() { s.reset(true) }, func() { s.reset(false) }
	a.firing = func() int {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.firing())
	}
	a.start()
	t.Cleanup(a.stop)
	return a
}

func (s *standIn) reset(down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.flush != nil {
		s.flush.Stop()
	}
	s.down, s.alerts, s.flush = down, map[string]postedAlert{}, nil
}

func (s *standIn) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return nil, errors.New("connection refused")
	}
	var alerts []postedAlert
	if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil {
		return nil, err
	}
	for _, alert := range alerts {
		key := fmt.Sprint(alert.Labels)
		if before := s.alerts[key].EndsAt; alert.EndsAt.After(time.Now()) && before.After(alert.EndsAt) { // only a resolve shortens an alert
			alert.EndsAt = before
		}
		s.alerts[key] = alert
	}
	if s.flush == nil {
		s.flush = time.AfterFunc(30*time.Second, s.tell)
	}
	return httptest.NewRecorder().Result(), nil
}

func (s *standIn) firing() (alerts []postedAlert) {
	for _, alert := range s.alerts {
		if alert.EndsAt.After(time.Now()) {
			alerts = append(alerts, alert)
		}
	}
	return alerts
}

func (s *standIn) tell() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flush = nil
	for _, alert := range s.firing() {
		s.hear(alert.Annotations["summary"])
	}
	if len(s.firing()) > 0 {
		s.flush = time.AfterFunc(5*time.Minute, s.tell)
	}
}
